"""Builds the site; hooks.py lists the modules."""
