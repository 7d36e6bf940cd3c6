"""Runs the program's functions, on threads or in an event loop."""
