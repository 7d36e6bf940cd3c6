"""Locks, and jobs that start once in a period."""
