"""Converts a document to the program's settings, and back."""
