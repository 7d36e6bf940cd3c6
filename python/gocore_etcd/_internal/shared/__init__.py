"""What all capabilities use: calls, events, handlers, threads, and the base classes of what a client holds."""
