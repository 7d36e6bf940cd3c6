"""What all features use: calls, events, handlers, threads, and the base classes of objects such as locks."""
