package schemacopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"barnabas/internal/base/sorting"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/formats/schemas"
)

const (
	// parallelReads bounds the requests to one registry at a time.
	parallelReads = 8
	// namesPerPage and schemasPerPage are what a request asks for. A registry may return fewer or more.
	namesPerPage   = 10_000
	schemasPerPage = 500
	// maxListed bounds the entries of one list.
	maxListed = 1_000_000
)

// key names a version of a subject, or an id in a context.
type key struct {
	scope  string
	number int32
}

type version struct {
	registryclient.Description
	GUID    string   `json:"guid"`
	Aliases []string `json:"aliases"`
	deleted bool
}

func (v *version) key() key   { return key{scope: v.Subject, number: v.Version} }
func (v *version) idKey() key { return key{scope: contextOf(v.Subject), number: v.ID} }

func (v *version) String() string { return fmt.Sprintf("version %d of %s", v.Version, v.Subject) }

// contextOf returns the scope of a subject's context, which is "" for the default one.
func contextOf(subject string) string {
	rest, qualified := strings.CutPrefix(subject, ":.")
	name, _, _ := strings.Cut(rest, ":")
	if !qualified || name == "" {
		return ""
	}
	return ":." + name + ":"
}

// inventory is the content of a registry.
type inventory struct {
	versions map[key]*version
	// latest has the last live version of each subject.
	latest map[string]int32
	// scopes are all that can be found. The interface does not list a subject that has only settings.
	scopes []string
}

// sorted returns the versions by subject, the last version first. A registry drops a soft-deleted
// version when it gets a later one with the same id, so this is the order that keeps both.
func (inv *inventory) sorted() []*version {
	return sorting.SortedFunc(maps.Values(inv.versions), func(a, b *version) int {
		return cmp.Or(cmp.Compare(a.Subject, b.Subject), cmp.Compare(b.Version, a.Version))
	})
}

func readInventory(ctx context.Context, c *registryclient.Client) (*inventory, error) {
	// Some registries lack the list of all schemas, and a page can exceed the client's limit. The
	// subjects are then read one by one, which also reports any other cause of this error.
	versions, _ := listSchemas(ctx, c)
	// The subjects come second, so that they include any that listSchemas has left out as new.
	subjects, contexts, err := listSubjects(ctx, c)
	if err != nil {
		return nil, err
	}
	listed := map[string]bool{}
	for _, v := range versions {
		listed[v.Subject] = true
	}
	unlisted := slices.DeleteFunc(subjects, func(subject string) bool { return listed[subject] })
	others, err := readEach(ctx, unlisted, func(subject string) ([]*version, error) { return readSubject(ctx, c, subject) })
	if err != nil {
		return nil, err
	}
	inv := &inventory{versions: map[key]*version{}, latest: map[string]int32{}, scopes: append(contexts, "", globalContext)}
	for _, v := range slices.Concat(append(others, versions)...) {
		if v.Subject == "" || v.Version < 1 || v.Text == "" {
			return nil, errors.New("a response lacks the subject, the version or the schema")
		}
		v.Type = cmp.Or(v.Type, schemas.Avro)
		inv.versions[v.key()] = v
		if !v.deleted {
			inv.latest[v.Subject] = max(inv.latest[v.Subject], v.Version)
		}
		inv.scopes = append(append(inv.scopes, v.Subject, contextOf(v.Subject)), v.Aliases...)
	}
	inv.scopes = distinct(inv.scopes)
	return inv, nil
}

func distinct(names []string) []string { return slices.Compact(sorting.Sorted(slices.Values(names))) }

// listSubjects returns the subjects, also the soft-deleted ones, and the scopes of the contexts.
func listSubjects(ctx context.Context, c *registryclient.Client) (subjects, contexts []string, err error) {
	itself := func(name string) string { return name }
	subjects, err = list(ctx, c, "/subjects?deleted=true&", namesPerPage, itself)
	if err != nil {
		return nil, nil, err
	}
	names, err := list(ctx, c, "/contexts?", namesPerPage, itself)
	if err != nil && !isAbsent(err) {
		return nil, nil, err
	}
	for _, name := range names {
		if scope := contextOf(":" + strings.Trim(name, ":") + ":"); scope != "" {
			more, err := list(ctx, c, "/subjects?deleted=true&subjectPrefix="+url.QueryEscape(scope)+"&", namesPerPage, itself)
			if err != nil {
				return nil, nil, err
			}
			subjects = append(subjects, more...)
			contexts = append(contexts, scope)
		}
	}
	return distinct(subjects), contexts, nil
}

// listSchemas reads all versions with a few requests. Not every registry marks the soft-deleted
// ones, so they are those that a second list lacks.
//
// It leaves out a subject with a version that only the list of live versions has. Either that
// version is new, or the registry is Karapace, which takes the parameter deleted for its opposite.
func listSchemas(ctx context.Context, c *registryclient.Client) ([]*version, error) {
	const path = "/schemas?subjectPrefix=%3A%2A%3A&aliases=true&"
	identify := func(v version) key { return v.key() }
	found := map[key]*version{}
	inconsistent := map[string]bool{}
	for _, deleted := range []bool{true, false} {
		versions, err := list(ctx, c, fmt.Sprintf("%sdeleted=%t&", path, deleted), schemasPerPage, identify)
		if err != nil {
			return nil, err
		}
		for _, v := range versions {
			if !deleted && found[v.key()] == nil {
				inconsistent[v.Subject] = true
			}
			v.deleted = deleted
			found[v.key()] = &v
		}
	}
	return slices.DeleteFunc(slices.Collect(maps.Values(found)), func(v *version) bool { return inconsistent[v.Subject] }), nil
}

func readSubject(ctx context.Context, c *registryclient.Client, subject string) (versions []*version, err error) {
	path := registryclient.Path("subjects", subject) + "/versions"
	var all []int32
	if err := c.Get(ctx, path+"?deleted=true", &all); err != nil {
		return nil, fmt.Errorf("subject %s: %w", subject, err)
	}
	live, err := c.Versions(ctx, subject)
	if err != nil && !isAbsent(err) {
		return nil, fmt.Errorf("subject %s: %w", subject, err)
	}
	for _, number := range all {
		v := &version{deleted: !slices.Contains(live, number)}
		if err := c.Get(ctx, fmt.Sprintf("%s/%d?deleted=true", path, number), v); err != nil {
			return nil, fmt.Errorf("version %d of %s: %w", number, subject, err)
		}
		if v.Subject != subject {
			return nil, fmt.Errorf("the versions of %s cannot be read, because it stands for %q", subject, v.Subject)
		}
		versions = append(versions, v)
	}
	if len(live) == 0 {
		return versions, nil
	}
	// Apicurio Registry cuts the list at 500 versions without saying so.
	last, err := c.Describe(ctx, subject, registryclient.Latest)
	if err == nil && !slices.Contains(all, last.Version) {
		return nil, fmt.Errorf("version %d of %s exists, but the list of versions lacks it", last.Version, subject)
	}
	return versions, err
}

// list reads pages until one has nothing new. A short page is not the end, because a registry may
// have a lower limit, and one without paging returns everything each time.
func list[T any, K comparable](ctx context.Context, c *registryclient.Client, path string, limit int, identify func(T) K) (all []T, err error) {
	seen := map[K]bool{}
	for offset := 0; len(all) <= maxListed; {
		var page []T
		if err := c.Get(ctx, fmt.Sprintf("%soffset=%d&limit=%d", path, offset, limit), &page); err != nil {
			return nil, err
		}
		before := len(all)
		for _, item := range page {
			if !seen[identify(item)] {
				seen[identify(item)] = true
				all = append(all, item)
			}
		}
		if len(all) == before {
			return all, nil
		}
		offset += len(page)
	}
	return nil, fmt.Errorf("a list has more than %d entries", maxListed)
}

// readEach calls read for several items at a time, and stops at the first error.
func readEach[T, R any](ctx context.Context, items []T, read func(T) (R, error)) ([]R, error) {
	reading, ctx := errgroup.WithContext(ctx)
	reading.SetLimit(parallelReads)
	results := make([]R, len(items))
	for i, item := range items {
		reading.Go(func() (err error) {
			if err := ctx.Err(); err != nil {
				return err
			}
			results[i], err = read(item)
			return err
		})
	}
	return results, reading.Wait()
}

// isAbsent reports whether a registry lacks the requested item, or the whole operation.
func isAbsent(err error) bool {
	refusal, ok := errors.AsType[*registryclient.Error](err)
	return ok && refusal.Status == http.StatusNotFound
}
