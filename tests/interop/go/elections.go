package main

import (
	"context"
	"errors"
)

// With the Go package go-core/etcd, only a candidate that has won can query or observe an election.
var errNoElection = errors.New("no leadership")

func (a *agent) elections(ctx context.Context, c command) error {
	if c.Do == "campaign" {
		emit("campaigning", event{"key": c.Key})
		election, err := a.client.Campaign(ctx, c.Key, c.Identity, c.ttl())
		if err != nil {
			return err
		}
		emit("leading", event{"key": election.Key(), "identity": election.Identity(), "at_ns": now()})
		a.election, a.leadership = election, watchOwnership(election.Done())
		return nil
	}
	if c.Do == "is_leader" {
		emit("leads", event{"leads": a.leadership.isHeld(), "at_ns": now()})
		return nil
	}
	if a.election == nil {
		return errNoElection
	}
	switch c.Do {
	case "resign":
		close(a.leadership.released)
		err := a.election.Resign(ctx)
		a.election, a.leadership = nil, nil
		if err != nil {
			return err
		}
		emit("resigned", event{"at_ns": now()})
	case "leader":
		identity, err := a.election.Leader(ctx)
		if err != nil {
			return err
		}
		emit("leader", leader(identity))
	case "observe":
		identities := a.election.Observe(ctx)
		go func() {
			for identity := range identities {
				emit("observed", leader(identity))
			}
		}()
	}
	return nil
}

// leader returns the fields of an event. The identity is null if nobody leads, as in the other agents.
func leader(identity string) event {
	if identity == "" {
		return event{"identity": nil, "at_ns": now()}
	}
	return event{"identity": identity, "at_ns": now()}
}
