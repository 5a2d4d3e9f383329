package configs

import (
	"slices"
	"strconv"
	"strings"

	"barnabas/client"
	"barnabas/internal/base/java"
	"barnabas/internal/base/ptr"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
	"barnabas/internal/security/scram"
)

// quotaPart is a user, a client id or an address, as the command line names it.
type quotaPart struct {
	kind  entityKind
	name  string // "" with named is the default
	named bool
}

// quotaEntity is one part, or a user and a client id.
type quotaEntity []quotaPart

// wireType is the entity type in requests.
func (p quotaPart) wireType() string {
	if p.kind.plural == "clients" {
		return "client-id"
	}
	return p.kind.singular
}

// parseQuotaEntity pairs the types with the names in the order of the command line.
func parseQuotaEntity(set *options.Set, action string) (e quotaEntity, err error) {
	types, names := typesAndNames(set)
	switch {
	case set.HasAny("entity-type", "entity-name", "entity-default") && len(types) > len(set.All("entity-type")):
		return nil, tool.Plain("--entity-{type,name,default} should not be used in conjunction with specific entity flags")
	case action == "alter" && len(names) != len(types):
		return nil, tool.Plain("An entity name must be specified for every entity type")
	case len(names) > len(types):
		return nil, tool.Plain("More entity names specified than entity types")
	}
	for i, t := range types {
		e = append(e, quotaPart{kind: kindOf(t)})
		if i < len(names) {
			e[i].name = names[i]
			e[i].named = true
		}
	}
	return e, nil
}

func isClientQuota(key string) bool {
	return slices.Contains([]string{"producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate"}, key)
}

// checkKeys refuses keys that the entity does not have, and quotas together with credentials.
func (e quotaEntity) checkKeys(ops []configOp) error {
	what := "quota"
	kind := "clients"
	known := isClientQuota
	switch {
	case e.is("ips"):
		what = "connection quota"
		kind = "ips"
		known = func(key string) bool { return key == "connection_creation_rate" }
	case e.is("users"):
		what = "quota and SCRAM credential"
		kind = "users"
		known = func(key string) bool { return isClientQuota(key) || scram.HashNamed(key).Known() }
	}
	for _, verb := range []string{"added", "deleted"} {
		var unknown []string
		for _, op := range ops {
			if !known(op.key) && (op.value != nil) == (verb == "added") {
				unknown = append(unknown, op.key)
			}
		}
		if len(unknown) > 0 {
			return tool.Plain("Only %s configs can be %s for '%s' using --bootstrap-server. Unexpected config names: %s", what, verb, kind, strings.Join(unknown, ","))
		}
	}
	switch credentials := changesCredentials(ops); {
	case len(ops) == 0:
		return tool.Plain("--add-config, --add-config-file and --delete-config name no key.")
	case credentials && e[0].name == "":
		return tool.Plain("The use of --entity-default or --user-defaults is not allowed with User SCRAM Credentials using --bootstrap-server.")
	case credentials && slices.ContainsFunc(ops, func(op configOp) bool { return isClientQuota(op.key) }):
		return tool.Plain("Cannot alter both quota and SCRAM credential configs simultaneously for 'users' using --bootstrap-server.")
	}
	return nil
}

func (e quotaEntity) is(plural string) bool { return len(e) == 1 && e[0].kind.plural == plural }

func alterQuotas(a *tool.Admin, e quotaEntity, ops []configOp) error {
	change := client.QuotaChange{Entity: client.QuotaEntity{}}
	for _, p := range e {
		change.Entity[p.wireType()] = ptr.OrNil(p.name)
	}
	var deleted []string
	for _, op := range ops {
		if op.value == nil {
			deleted = append(deleted, op.key)
			change.Ops = append(change.Ops, client.QuotaOp{Key: op.key})
			continue
		}
		value, err := strconv.ParseFloat(strings.TrimSpace(*op.value), 64)
		if err != nil {
			return tool.Plain("Cannot parse quota configuration value for %s: %s", op.key, *op.value)
		}
		change.Ops = append(change.Ops, client.QuotaOp{Key: op.key, Value: &value})
	}
	if err := checkDeletedQuotas(a, e, deleted); err != nil {
		return err
	}
	return a.AlterClientQuotas(a.IO.Context, change)
}

// checkDeletedQuotas refuses to delete a quota that is not set. Controllers do not describe quotas.
func checkDeletedQuotas(a *tool.Admin, e quotaEntity, keys []string) error {
	if len(keys) == 0 || a.Conn.Controllers {
		return nil
	}
	entries, err := fetchQuotas(a, e)
	for _, entry := range entries {
		for present := range entry.Values {
			keys = slices.DeleteFunc(keys, func(key string) bool { return key == present })
		}
	}
	if err == nil && len(keys) > 0 {
		return tool.Plain("Invalid config(s): %s", strings.Join(keys, ","))
	}
	return err
}

// fetchQuotas returns the entities with exactly the types of e, in the order of Apache Kafka's tool.
func fetchQuotas(a *tool.Admin, e quotaEntity) ([]client.ClientQuotas, error) {
	filter := client.QuotaFilter{Entity: client.QuotaEntity{}, Strict: true}
	for _, p := range e {
		if p.named {
			filter.Entity[p.wireType()] = ptr.OrNil(p.name)
		} else {
			filter.Types = append(filter.Types, p.wireType())
		}
	}
	entries, err := a.DescribeClientQuotas(a.IO.Context, filter)
	return inTwoHashMaps(entries, quotaEntityHash), err
}

// inTwoHashMaps orders items as Apache Kafka's broker and then its client do.
func inTwoHashMaps[T any](items []T, hash func(T) int32) []T {
	return tool.AsInHashMap(tool.AsInHashMap(items, hash, tool.SmallestTable), hash, tool.PowerOfTwo(len(items)))
}

// quotaEntityHash is the hash code of Java's ClientQuotaEntity.
func quotaEntityHash(entry client.ClientQuotas) int32 {
	hash := int32(31)
	for kind, name := range entry.Entity {
		var nameHash int32
		if name != nil {
			nameHash = java.StringHash(*name)
		}
		hash += java.StringHash(kind) ^ nameHash
	}
	return hash
}

// clientJSON is what -o json prints of a user, a client id, a pair of them, or an address.
type clientJSON struct {
	Entity      map[string]*string `json:"entity"` // by type; null is the default of the type
	Quotas      map[string]float64 `json:"quotas"`
	Credentials []credentialJSON   `json:"scramCredentials,omitempty"`
}

// describeClients prints the quotas, and for users their SCRAM credentials.
func describeClients(a *tool.Admin, e quotaEntity, asJSON bool) error {
	entries, err := fetchQuotas(a, e)
	if err != nil {
		return err
	}
	out := []clientJSON{}
	for _, entry := range entries {
		row := clientJSON{Entity: entry.Entity, Quotas: entry.Values}
		var values []string
		for _, key := range inTwoHashMaps(sorting.Keys(entry.Values), java.StringHash) {
			values = append(values, key+"="+java.FormatDouble(entry.Values[key]))
		}
		out = append(out, row)
		if !asJSON {
			a.IO.Printf("Quota configs for %s are %s\n", entityText(row.Entity), tool.Printable(strings.Join(values, ", ")))
		}
	}
	if e.is("users") && (e[0].name != "" || !e[0].named) {
		out, err = describeCredentials(a, e[0].name, out, asJSON)
		if err != nil {
			return err
		}
	}
	if asJSON {
		return tool.PrintJSON(a.IO, out)
	}
	return nil
}

func entityText(entity map[string]*string) string {
	var parts []string
	for _, t := range [][2]string{{"user", "user-principal"}, {"client-id", "client-id"}, {"ip", "ip"}} {
		if name, ok := entity[t[0]]; name != nil {
			parts = append(parts, t[1]+" '"+tool.Printable(*name)+"'")
		} else if ok {
			parts = append(parts, "the default "+t[1])
		}
	}
	return strings.Join(parts, ", ")
}
