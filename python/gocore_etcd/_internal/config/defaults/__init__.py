"""Inspects the class and the defaults of a manager, once."""
