"""The implementation of the public modules, by feature (lock, lease, ...). ``shared`` has what all features use."""
