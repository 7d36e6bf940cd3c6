"""The base classes of what a client holds until it is released or lost, such as a lock."""
