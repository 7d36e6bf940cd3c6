"""Elections, candidacies and ``run_as_leader``."""
