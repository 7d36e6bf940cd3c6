package main

import (
	"context"
	"strconv"
)

func (a *agent) locks(ctx context.Context, c command) error {
	switch c.Do {
	case "lock", "try_lock":
		take := a.client.TryLock
		if c.Do == "lock" {
			emit("waiting", event{"key": c.Key})
			take = a.client.Lock
		}
		lock, err := take(ctx, c.Key, c.ttl())
		if err != nil {
			return err
		}
		if lock == nil {
			emit("not_acquired", event{"key": c.Key})
			return nil
		}
		emit("acquired", event{"key": lock.Key(), "at_ns": now()})
		a.lock, a.held = lock, watchOwnership(lock.Done())
	case "is_held":
		emit("held", event{"held": a.held.isHeld(), "at_ns": now()})
	case "unlock":
		if a.lock != nil {
			close(a.held.released)
			err := a.lock.Unlock(ctx)
			a.lock, a.held = nil, nil
			if err != nil {
				return err
			}
		}
		emit("unlocked", event{"at_ns": now()})
	case "count":
		for range c.Turns {
			if err := a.increment(ctx, c); err != nil {
				return err
			}
		}
		emit("counted", event{"turns": c.Turns})
	}
	return nil
}

// increment reads the counter, adds one and writes it back, without a transaction. The sum is correct only if the
// lock excludes other clients.
func (a *agent) increment(ctx context.Context, c command) error {
	lock, err := a.client.Lock(ctx, c.Key, c.ttl())
	if err != nil {
		return err
	}
	found, err := a.client.Raw().Get(ctx, c.Counter)
	if err != nil {
		return err
	}
	before := 0
	if len(found.Kvs) > 0 {
		if before, err = strconv.Atoi(string(found.Kvs[0].Value)); err != nil {
			return err
		}
	}
	if _, err := a.client.Raw().Put(ctx, c.Counter, strconv.Itoa(before+1)); err != nil {
		return err
	}
	return lock.Unlock(ctx)
}
