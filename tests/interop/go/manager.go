package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/valentin-kaiser/go-core/config"
)

// settings is the configuration that the agents (the programs that the tests control) watch.
type settings struct {
	Greeting string            `yaml:"greeting"`
	Port     int               `yaml:"port"`
	Labels   map[string]string `yaml:"labels"`
}

// Validate implements config.Config.
func (s *settings) Validate() error {
	if s.Port < 1 || s.Port > 65535 {
		return errors.New("port: must be from 1 to 65535")
	}
	return nil
}

func formatSettings(c config.Config) string {
	s, ok := c.(*settings)
	if !ok {
		return ""
	}
	return fmt.Sprintf("greeting %s, port %d", s.Greeting, s.Port)
}

// configure watches a configuration file whose values those in etcd override. go-core's config package does not report
// refused settings.
func (a *agent) configure(ctx context.Context, c command) error {
	manager := config.Manager().WithName(c.Name).WithPath(c.Path).WithOverlay(a.client.ConfigSource(c.Name))
	if err := manager.Register(&settings{Greeting: "hello", Port: 80}); err != nil {
		return err
	}
	config.OnChange(func(before, after config.Config) error {
		emit("changed", event{"old": formatSettings(before), "new": formatSettings(after), "at_ns": now()})
		return nil
	})
	if err := config.Read(); err != nil {
		return err
	}
	if err := config.StartWatch(ctx); err != nil {
		return err
	}
	current, _ := config.Get().(*settings)
	emit("configured", event{"settings": formatSettings(current), "labels": current.Labels})
	return nil
}

// timeouts is a configuration with a duration. go-core saves a time.Duration as `30s`, but reads that only as a string.
type timeouts[T string | time.Duration] struct {
	Timeout T `yaml:"timeout"`
}

// Validate implements config.Config.
func (*timeouts[T]) Validate() error { return nil }

// doubleTimeout reads a duration from etcd, and stores twice as much.
func (a *agent) doubleTimeout(ctx context.Context, c command) error {
	source := a.client.ConfigSource(c.Name)
	manager := config.Manager().WithName(c.Name).WithPath(c.Path).WithOverlay(source)
	if err := manager.Register(&timeouts[string]{}); err != nil {
		return err
	}
	if err := config.Read(); err != nil {
		return err
	}
	current, _ := config.Get().(*timeouts[string])
	timeout, err := time.ParseDuration(current.Timeout)
	if err != nil {
		return err
	}
	if err := source.Save(ctx, &timeouts[time.Duration]{Timeout: 2 * timeout}); err != nil {
		return err
	}
	emit("saved", event{"at_ns": now()})
	return nil
}
