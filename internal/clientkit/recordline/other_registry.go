package recordline

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	"barnabas/internal/base/bounded"
	"barnabas/internal/clientkit/recordtext/lookup"
	"barnabas/internal/formats/registryclient"
)

// maxSearched bounds the versions among which a Reader searches the schemas of lines from another registry.
const maxSearched = 2000

// errGuessed is the error for data whose id would have to be replaced, although it may be no id.
var errGuessed = errors.New("its 8 bytes may be an integer or have a schema, and that schema has another id here or none; " +
	"read the topic again with --key-format integer or --key-format registry, or with --value-format for a value")

// namedSchema is a schema as the lines of a key or value name it.
type namedSchema struct {
	ref           lookup.Ref
	hash, subject string
	guessed       bool
}

// foundSchema is the result of searching a namedSchema.
type foundSchema struct {
	ref lookup.Ref
	err error
}

// ref returns the schema that the line names, in the registry that it comes from.
func (d datum) ref() (ref lookup.Ref, err error) {
	if d.schemaID != 0 {
		return lookup.Ref{ID: d.schemaID}, nil
	}
	guid, err := hex.DecodeString(d.schemaGUID)
	if err != nil || len(guid) != len(ref.GUID) {
		return ref, errors.New("the GUID of a schema has 32 hex digits")
	}
	ref.GUID = [16]byte(guid)
	return ref, nil
}

// localRef returns the reference that the schema of a line has in this registry (invariant 4).
func (r *Reader) localRef(ctx context.Context, sourceTopic string, at registryclient.Place, d datum) (lookup.Ref, error) {
	ref, err := d.ref()
	if err != nil {
		return ref, err
	}
	if r.Registry == nil {
		return ref, errNoRegistry
	}
	named := namedSchema{ref: ref, hash: d.schemaHash, subject: r.Topic + "-" + partName(at), guessed: d.guessed}
	found, known := bounded.Get(&r.found, named)
	if !known {
		if r.Source != nil && r.choice(at).Schema == Auto && !d.guessed {
			found.ref, found.err = r.register(ctx, named, sourceTopic, partName(at))
		} else {
			found.ref, found.err = r.search(ctx, named)
		}
		bounded.Put(&r.found, named, found, maxCodecs)
	}
	if found.err != nil {
		return ref, SchemaError{found.err}
	}
	if at.Key && found.ref != ref {
		r.warnOnce("The schema of the keys has another id here, so their bytes change. Only with -p auto do they go to the partitions that producers will choose.")
	}
	return found.ref, nil
}

// search returns the line's own reference if that has the same schema here. Otherwise it searches the versions of the
// topic's subject, and then those of the others.
func (r *Reader) search(ctx context.Context, named namedSchema) (lookup.Ref, error) {
	schema, err := named.ref.Fetch(ctx, r.Registry, named.subject)
	switch {
	case err == nil && (named.hash == "" || named.hash == r.hashes.of(schema.Schema)):
		return named.ref, nil
	case err != nil && (named.hash == "" || registryclient.IsRegistryFault(err)):
		return named.ref, fmt.Errorf("cannot read the schema: %w", err)
	case named.guessed:
		return named.ref, errGuessed
	}
	id, err := r.searchSubject(ctx, named.subject, named.hash)
	if id != 0 || err != nil {
		return lookup.Ref{ID: id}, err
	}
	subjects, err := r.Registry.Subjects(ctx)
	for _, subject := range slices.DeleteFunc(subjects, func(s string) bool { return s == named.subject }) {
		id, err = r.searchSubject(ctx, subject, named.hash)
		if id != 0 || registryclient.IsRegistryFault(err) {
			return lookup.Ref{ID: id}, err
		}
	}
	if registryclient.IsRegistryFault(err) {
		return named.ref, fmt.Errorf("cannot search the schema: %w", err)
	}
	return named.ref, fmt.Errorf("the schema that has the id %d where the line comes from was not found in this registry; "+
		"--schemas-from registers it, and --schema latest converts the record to the latest version of %s", named.ref.ID, named.subject)
}

// searchSubject returns the id of a subject's version that has a hash, or 0.
func (r *Reader) searchSubject(ctx context.Context, subject, hash string) (int32, error) {
	ids, known := r.versions[subject]
	if known || r.searched >= maxSearched {
		return ids[hash], nil
	}
	r.searched++
	versions, err := r.Registry.Versions(ctx, subject)
	if err != nil && !registryclient.IsSubjectNotFound(err) {
		return 0, fmt.Errorf("cannot read the subject %s: %w", subject, err)
	}
	ids = map[string]int32{}
	for _, version := range versions[max(len(versions)-(maxSearched-r.searched), 0):] {
		r.searched++
		schema, err := r.Registry.ByVersion(ctx, subject, version)
		switch {
		case err == nil:
			ids[r.hashes.of(schema.Schema)] = schema.ID
		case registryclient.IsRegistryFault(err): // a version that cannot be used is not the one that was read
			return 0, fmt.Errorf("cannot read the subject %s: %w", subject, err)
		}
	}
	if r.versions == nil {
		r.versions = map[string]map[string]int32{}
	}
	r.versions[subject] = ids
	return ids[hash], nil
}

// warnOfUndecoded is for data that is copied as it is. A user who names the source's registry expects other ids.
func (r *Reader) warnOfUndecoded(at registryclient.Place, data []byte) {
	if r.Source == nil || data == nil {
		return
	}
	if claim, found := lookup.Peek(at, data); found && !claim.Doubtful {
		r.warnOnce("Some records begin like a schema id, but their lines are not decoded. They keep that id, which may name another schema here. Read them with consume and the source's registry.")
	}
}
