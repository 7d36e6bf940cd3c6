package main

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/valentin-kaiser/go-core/etcd"
)

func (a *agent) services(ctx context.Context, c command) error {
	switch c.Do {
	case "register":
		instance := etcd.Descriptor{Name: c.Name, ID: c.ID, Address: c.Address, Metadata: c.Metadata}
		registration, err := a.client.Register(ctx, instance, c.ttl())
		if err != nil {
			return err
		}
		a.registration = registration
		emit("registered", event{"lease": registration.LeaseID(), "at_ns": now()})
	case "update":
		// go-core/etcd has no update. Register the instance again, then end the previous registration.
		before, instance := a.registration, a.registration.Info()
		instance.Address = c.Address
		registration, err := a.client.Register(ctx, instance, c.ttl())
		if err != nil {
			return err
		}
		a.registration = registration
		if err := before.Deregister(ctx); err != nil {
			return err
		}
		emit("updated", event{"at_ns": now()})
	case "deregister":
		if err := a.registration.Deregister(ctx); err != nil {
			return err
		}
		emit("deregistered", event{"at_ns": now()})
	case "discover":
		found, err := a.client.Discover(ctx, c.Name)
		if err != nil {
			return err
		}
		shown := make([]string, len(found))
		for n, instance := range found {
			shown[n] = instance.ID + "=" + instance.Address + formatMetadata(instance)
		}
		emit("instances", event{"instances": strings.Join(shown, " ")})
	case "watch_service":
		_, err := a.client.WatchService(ctx, c.Name, func(e etcd.ServiceEvent) {
			emit("service", event{
				"type": e.Type.String(), "id": e.Info.ID, "address": e.Info.Address, "metadata": formatMetadata(e.Info), "at_ns": now(),
			})
		})
		return err
	}
	return nil
}

// formatMetadata returns an instance's metadata as the test agents report it: "?key=value" for each entry.
func formatMetadata(instance etcd.Descriptor) string {
	var text strings.Builder
	for _, key := range slices.Sorted(maps.Keys(instance.Metadata)) {
		text.WriteString("?" + key + "=" + instance.Metadata[key])
	}
	return text.String()
}
