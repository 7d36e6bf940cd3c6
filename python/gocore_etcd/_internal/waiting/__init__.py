"""How the result of a call, or an event, reaches the thread or task that waits for it."""
