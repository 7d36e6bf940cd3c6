"""Discovery of services, and calls to their instances."""
