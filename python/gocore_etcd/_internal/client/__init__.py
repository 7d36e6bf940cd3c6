"""The life of a client, from its arguments to its end at program exit."""
