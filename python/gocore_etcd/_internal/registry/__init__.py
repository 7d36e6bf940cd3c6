"""Registrations and their health checks."""
