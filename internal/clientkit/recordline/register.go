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

// versionOrder says whether a schema follows those that the Reader has registered in its subject before.
type versionOrder bool

const (
	inOrder versionOrder = true
	// outOfOrder is a schema that its subject lacks although it is up to date: an older or a deleted version.
	outOfOrder versionOrder = false
)

// register returns the reference to a line's schema after copying it from Reader.Source, unless the subject has it.
func (r *Reader) register(ctx context.Context, named namedSchema, sourceTopic, part string) (lookup.Ref, error) {
	if named.ref.ID == 0 { // a GUID follows from the schema, but does not say what to register
		ref, err := r.search(ctx, named)
		if err != nil {
			err = fmt.Errorf("%w; --schemas-from does not copy a schema that a record names by its GUID, so register it first", err)
		}
		return ref, err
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
		err = r.Source.Get(ctx, "/schemas/ids/"+strconv.Itoa(int(named.ref.ID))+"/versions?deleted=true", &places)
	}
	if err != nil {
		return named.ref, fmt.Errorf("--schemas-from: cannot read schema %d: %w", named.ref.ID, err)
	}
	description.Subject = named.subject
	// The schema gets the subject that the producers' naming strategy gives it for the new topic.
	recordName := schema.Name()
	for _, rename := range [][2]string{{sourceTopic + "-" + part, named.subject}, {sourceTopic + "-" + recordName, r.Topic + "-" + recordName}, {recordName, recordName}} {
		if slices.ContainsFunc(places, func(p registryclient.Description) bool { return p.Subject == rename[0] }) {
			description.Subject = rename[1]
			err = r.copyVersions(ctx, rename[0], rename[1], r.hashes.of(schema.Schema))
			break
		}
	}
	if err != nil {
		return named.ref, err
	}
	id, _, err := r.copySchema(ctx, description, outOfOrder, 0)
	return lookup.Ref{ID: id}, err
}

// copyVersions brings a subject that lacks the schema of a hash up to date with one of the source. Records come in any
// order, but a subject must get its versions in theirs, or it refuses one or ends with an old one as its latest.
// A subject that has only other schemas is left as it is.
func (r *Reader) copyVersions(ctx context.Context, from, to, hash string) error {
	id, err := r.searchSubject(ctx, to, hash)
	if id != 0 || err != nil {
		return err
	}
	versions, err := r.Source.Versions(ctx, from)
	if err != nil && !registryclient.IsSubjectNotFound(err) {
		return fmt.Errorf("--schemas-from: cannot read the subject %s: %w", from, err)
	}
	existing := r.versions[to]
	var missing []registryclient.Description
	continues := len(existing) == 0
	for _, version := range slices.Backward(versions[max(len(versions)-maxSearched, 0):]) {
		d, err := r.Source.Describe(ctx, from, version)
		var schema *registryclient.Schema
		if err == nil {
			schema, err = r.Source.Parse(ctx, d.Definition)
		}
		if err != nil {
			return fmt.Errorf("--schemas-from: cannot read the subject %s: %w", from, err)
		}
		if existing[r.hashes.of(schema.Schema)] != 0 {
			continues = true
			break
		}
		d.Subject = to
		missing = append(missing, d)
	}
	if !continues {
		return nil
	}
	delete(r.versions, to)
	for _, d := range slices.Backward(missing) {
		if _, _, err := r.copySchema(ctx, d, inOrder, 0); err != nil {
			return err
		}
	}
	return nil
}

// copySchema registers a schema of Reader.Source under d.Subject, after those that it refers to.
func (r *Reader) copySchema(ctx context.Context, d registryclient.Description, place versionOrder, depth int) (id, version int32, err error) {
	if depth > maxReferenceDepth {
		return 0, 0, fmt.Errorf("--schemas-from: references are nested more than %d deep", maxReferenceDepth)
	}
	for i, reference := range d.References {
		referred, err := r.Source.Describe(ctx, reference.Subject, reference.Version)
		if err != nil {
			return 0, 0, fmt.Errorf("--schemas-from: cannot read the subject %s: %w", reference.Subject, err)
		}
		_, d.References[i].Version, err = r.copySchema(ctx, referred, inOrder, depth+1)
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
	return r.addVersion(ctx, d, place)
}

// addVersion registers a schema that its subject lacks, and warns if producers of the subject's latest version will
// get another one than before.
func (r *Reader) addVersion(ctx context.Context, d registryclient.Description, place versionOrder) (id, version int32, err error) {
	latest, err := r.Registry.Describe(ctx, d.Subject, registryclient.Latest)
	if err != nil && !registryclient.IsSubjectNotFound(err) {
		return 0, 0, fmt.Errorf("cannot read the subject %s: %w", d.Subject, err)
	}
	id, version, err = r.Registry.Add(ctx, d.Subject, d.Definition, false)
	if err == nil && version == 0 {
		version, err = r.Registry.VersionOf(ctx, id, d.Subject)
	}
	if refusal, refused := errors.AsType[*registryclient.Error](err); refused && refusal.Status == http.StatusConflict {
		return 0, 0, fmt.Errorf("the target's subject %s refuses a version that the source has. Lower its level there with barnabas schema compatibility, "+
			"repeat the copy, and set the level back. %w", d.Subject, err)
	} else if err != nil {
		return 0, 0, fmt.Errorf("cannot register the line's schema as %s: %w", d.Subject, err)
	}
	// No producer uses a subject that the Reader has created, so only its final latest version matters.
	isFirstChange := r.isFirst("subject " + d.Subject)
	switch {
	case latest.ID == 0, id == latest.ID:
	case place == outOfOrder:
		r.warn("The latest version of %s is now %d, which is not the source's latest. If producers must not get it, delete it from the target with "+
			"barnabas schema delete %[1]s --version %[2]d; the records stay readable.", d.Subject, version)
	case isFirstChange:
		r.warn("The latest version of %s was %d. It is now one of the source's, and producers that use the latest version get it.", d.Subject, latest.Version)
	}
	if len(d.RuleSet) > 0 && !strings.EqualFold(string(d.RuleSet), "null") {
		r.warnOnce("The rules of the source's schemas are not copied.")
	}
	return id, version, nil
}
