"""The interpreter and its process: threads, signals, the log, forks and exits."""
