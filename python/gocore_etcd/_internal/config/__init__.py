"""Configuration sources, the manager, and the conversion between documents and a program's types."""
