package recordline

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"barnabas/internal/clientkit/recordtext/lookup"
	"barnabas/internal/formats/registryclient"
)

// maxReferenceDepth bounds how deeply the schemas that are registered refer to others.
const maxReferenceDepth = 50

// register returns the reference to a line's schema after copying it from Reader.Source, unless the subject has it.
func (r *Reader) register(ctx context.Context, named namedSchema, sourceTopic, part string) (lookup.Ref, error) {
	if named.ref.ID == 0 { // a GUID follows from the schema, but does not say what to register
		return r.search(ctx, named)
	}
	schema, err := named.ref.Fetch(ctx, r.Source, sourceTopic+"-"+part)
	if err != nil {
		return named.ref, fmt.Errorf("--schemas-from: cannot read schema %d: %w", named.ref.ID, err)
	}
	if named.hash != "" && named.hash != r.hashes.of(schema.Schema) {
		return named.ref, fmt.Errorf("--schemas-from: the id %d has another schema there, so the line comes from another registry", named.ref.ID)
	}
	description, err := r.Source.DescribeID(ctx, named.ref.ID)
	var places []registryclient.Description
	if err == nil {
		err = r.Source.Get(ctx, "/schemas/ids/"+strconv.Itoa(int(named.ref.ID))+"/versions", &places)
	}
	if err != nil {
		return named.ref, fmt.Errorf("--schemas-from: cannot read schema %d: %w", named.ref.ID, err)
	}
	description.Subject = named.subject
	// The schema gets the subject that the producers' naming strategy gives it for the new topic.
	recordName := schema.Name()
	for _, rename := range [][2]string{{sourceTopic + "-" + part, named.subject}, {sourceTopic + "-" + recordName, r.Topic + "-" + recordName}, {recordName, recordName}} {
		if i := slices.IndexFunc(places, func(p registryclient.Description) bool { return p.Subject == rename[0] }); i >= 0 {
			description.Subject = rename[1]
			description.Version = places[i].Version
			break
		}
	}
	id, _, err := r.copySchema(ctx, description, 0)
	return lookup.Ref{ID: id}, err
}

// copySchema registers a schema of Reader.Source under d.Subject, after those that it refers to. d.Version is its
// version in the source.
func (r *Reader) copySchema(ctx context.Context, d registryclient.Description, depth int) (id, version int32, err error) {
	if depth > maxReferenceDepth {
		return 0, 0, fmt.Errorf("--schemas-from: references are nested more than %d deep", maxReferenceDepth)
	}
	for i, reference := range d.References {
		referred, err := r.Source.Describe(ctx, reference.Subject, reference.Version)
		if err != nil {
			return 0, 0, fmt.Errorf("--schemas-from: cannot read the subject %s: %w", reference.Subject, err)
		}
		_, d.References[i].Version, err = r.copySchema(ctx, referred, depth+1)
		if err != nil {
			return 0, 0, err
		}
	}
	known, err := r.Registry.Lookup(ctx, d.Subject, d.Definition, false)
	if err == nil {
		return known.ID, known.Version, nil
	}
	if refusal, refused := errors.AsType[*registryclient.Error](err); !refused || refusal.Status != http.StatusNotFound {
		return 0, 0, fmt.Errorf("cannot read the subject %s: %w", d.Subject, err)
	}
	return r.addVersion(ctx, d)
}

// addVersion registers a schema that its subject lacks, and warns if producers of the subject's latest version will
// get another one than before.
func (r *Reader) addVersion(ctx context.Context, d registryclient.Description) (id, version int32, err error) {
	latest, err := r.Registry.Describe(ctx, d.Subject, registryclient.Latest)
	if err != nil && !registryclient.IsSubjectNotFound(err) {
		return 0, 0, fmt.Errorf("cannot read the subject %s: %w", d.Subject, err)
	}
	id, version, err = r.Registry.Add(ctx, d.Subject, d.Definition, false)
	if err == nil && version == 0 {
		version, err = r.Registry.VersionOf(ctx, id, d.Subject)
	}
	if refusal, refused := errors.AsType[*registryclient.Error](err); refused && refusal.Status == http.StatusConflict {
		return 0, 0, fmt.Errorf("the subject %s refuses the line's schema; register the versions in their order, or change the level with barnabas schema compatibility: %w", d.Subject, err)
	} else if err != nil {
		return 0, 0, fmt.Errorf("cannot register the line's schema as %s: %w", d.Subject, err)
	}
	// The versions of a new subject are expected, as long as they come in the source's order.
	previous, own := r.registered[d.Subject]
	if latest.ID != 0 && id != latest.ID && (!own || d.Version <= previous) {
		r.warn("The latest version of %s is now %d, a schema of the copied records. It was %d. Producers that use the latest version get the new one.",
			d.Subject, version, latest.Version)
	}
	if r.registered == nil {
		r.registered = map[string]int32{}
	}
	if own || latest.ID == 0 {
		r.registered[d.Subject] = max(previous, d.Version)
	}
	if len(d.RuleSet) > 0 && !strings.EqualFold(string(d.RuleSet), "null") {
		r.warnOnce("The rules of the source's schemas are not copied.")
	}
	return id, version, nil
}
