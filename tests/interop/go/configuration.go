package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"
)

// document is a configuration of a program that has not defined its own type for it.
type document map[string]any

// Validate implements config.Config.
func (document) Validate() error { return nil }

func (a *agent) configuration(ctx context.Context, c command) error {
	source := a.client.ConfigSource(c.Name)
	switch c.Do {
	case "save_config":
		decoder := json.NewDecoder(strings.NewReader(c.Document))
		decoder.UseNumber()
		var parsed map[string]any
		if err := decoder.Decode(&parsed); err != nil {
			return err
		}
		saved, _ := fromJSON(parsed).(map[string]any)
		if err := source.Save(ctx, document(saved)); err != nil {
			return err
		}
		emit("saved", event{"at_ns": now()})
	case "load_config":
		loaded, err := source.Load(ctx)
		if err != nil {
			return err
		}
		emit("config", event{"document": formatJSON(loaded), "at_ns": now()})
	case "watch_config":
		_, err := source.Watch(ctx, func(values map[string]any) {
			emit("config", event{"document": formatJSON(values), "at_ns": now()})
		})
		return err
	}
	return nil
}

// fromJSON converts a value of a JSON document to the type that it has in Go. A map `{"$float": "inf"}` is a float that
// JSON cannot represent, as in the C interface.
func fromJSON(value any) any {
	switch value := value.(type) {
	case json.Number:
		if whole, err := strconv.ParseInt(value.String(), 10, 64); err == nil {
			return whole
		}
		if whole, err := strconv.ParseUint(value.String(), 10, 64); err == nil {
			return whole
		}
		float, err := value.Float64()
		if err != nil {
			panic(err)
		}
		return float
	case []any:
		for n := range value {
			value[n] = fromJSON(value[n])
		}
	case map[string]any:
		if word, ok := value["$float"].(string); ok && len(value) == 1 {
			float, err := strconv.ParseFloat(word, 64)
			if err != nil {
				panic(err)
			}
			return float
		}
		for key := range value {
			value[key] = fromJSON(value[key])
		}
	}
	return value
}

// formatJSON returns a value as JSON that fromJSON accepts. Floats have a point or an exponent, which distinguishes
// them from integers.
func formatJSON(value any) string {
	switch value := value.(type) {
	case float64:
		switch {
		case math.IsNaN(value):
			return `{"$float":"nan"}`
		case math.IsInf(value, 0):
			return fmt.Sprintf(`{"$float":%q}`, strings.ToLower(strings.TrimPrefix(fmt.Sprint(value), "+")))
		}
		return strconv.FormatFloat(value, 'e', -1, 64)
	case []any:
		items := make([]string, len(value))
		for n := range value {
			items[n] = formatJSON(value[n])
		}
		return "[" + strings.Join(items, ",") + "]"
	case map[string]any:
		entries := make([]string, 0, len(value))
		for key, value := range value {
			entries = append(entries, formatJSON(key)+":"+formatJSON(value))
		}
		return "{" + strings.Join(entries, ",") + "}"
	case map[any]any:
		entries := make(map[string]any, len(value))
		for key, value := range value {
			entries[fmt.Sprint(key)] = value
		}
		return formatJSON(entries)
	}
	text, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return string(text)
}
