"""Keys and values, views of them, and published keys."""
