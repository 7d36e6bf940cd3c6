"""The implementation of the public modules.

``arguments.py`` and the folders ``process``, ``waiting``, ``handlers``, ``client`` and ``held`` have what all features
use. Each imports only those before it, which ``tests/package/test_layers.py`` checks. The features (lock, lease, ...)
are on top of them.
"""
