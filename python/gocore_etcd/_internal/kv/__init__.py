"""Keys and values, views (local copies kept up to date), and published keys (kept in etcd under a lease)."""
