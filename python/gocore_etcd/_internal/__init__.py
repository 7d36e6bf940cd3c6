"""The implementation of the public modules, by capability. ``shared`` has what all capabilities use."""
