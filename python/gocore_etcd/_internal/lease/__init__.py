"""Leases that the client renews, and leases by their id."""
