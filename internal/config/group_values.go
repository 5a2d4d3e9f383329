package config

// groupValues resolves every key of a group. A number that is set on the group is held between
// the broker's limits, which may have changed since. A value that cannot be read counts as not set.
func (b *Broker) groupValues(overrides map[string]string) values {
	keys := groupSet().keys
	v := make(values, len(keys))
	for i := range keys {
		k := &keys[i]
		v[k.Name] = b.linked(k)
		text, ok := overrides[k.Name]
		if !ok {
			continue
		}
		if parsed, err := k.parse(text); err == nil {
			v[k.Name] = b.withinLimits(k.Name, parsed)
		}
	}
	return v
}

// withinLimits returns the nearest value of a group's key that the broker's limits allow.
func (b *Broker) withinLimits(key string, value any) any {
	for _, l := range groupLimits {
		if l.key != key {
			continue
		}
		n := value.(int64)
		if l.min != "" {
			n = max(n, b.values.int(l.min))
		}
		if l.max != "" {
			n = min(n, b.values.int(l.max))
		}
		return n
	}
	return value
}
