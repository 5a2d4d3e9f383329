package schemas

import (
	"cmp"
	"slices"
	"strconv"

	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

// state is what a change of a subject is based on.
type state struct {
	Versions []int
	// LatestID tells a subject from an earlier one of its name that was deleted permanently.
	LatestID int
	// Level is the subject's own.
	Level string
}

// versions returns none for a subject that does not exist.
func (s subject) versions() (numbers []int, err error) {
	err = s.do("GET", "/subjects/%s/versions", nil, &numbers)
	if httpd.HasStatus(err, 404) {
		return nil, nil
	}
	return numbers, err
}

// requireState refuses a change unless the subject is as the user saw it.
func (s subject) requireState() error {
	return s.RequireRead("The subject "+s.name, func() (backend.Basis, error) {
		numbers, err := s.versions()
		if len(numbers) == 0 {
			return backend.BasisOf(state{}), err
		}
		latest, latestErr := s.version("")
		set, setErr := s.config(s.name, own)
		return backend.BasisOf(state{Versions: numbers, LatestID: latest.ID, Level: set.level}), cmp.Or(latestErr, setErr)
	})
}

// Registered is the result of a registration.
type Registered struct {
	backend.Partial
	ID int `json:"id"`
	// Version is the one that has the schema. Added is false if the subject had that version before.
	// Both are null if the registry did not reveal them.
	Version *int  `json:"version"`
	Added   *bool `json:"added"`
}

func register(s subject) (any, error) {
	var d Definition
	if err := s.ReadJSON(&d); err != nil {
		return nil, err
	}
	d.Type = cmp.Or(d.Type, "AVRO")
	if err := s.requireState(); err != nil {
		return nil, err
	}
	before, unread := s.versions()
	if unread != nil && !httpd.HasStatus(unread, 403) { // a user may have only the right to write
		return nil, unread
	}
	if s.Flag("create") && len(before) > 0 {
		return nil, httpd.Errorf(409, "The subject %s already exists. Open it and choose New version.", s.name)
	}
	var stored Version
	if err := s.do("POST", "/subjects/%s/versions", d, &stored); err != nil {
		return nil, err
	}
	out := Registered{ID: stored.ID}
	if unread == nil && stored.Version == 0 { // some registries respond with the id alone
		unread = s.do("POST", "/subjects/%s", d, &stored)
	}
	if unread != nil {
		out.Lacks("the version of the schema", unread)
		return out, nil
	}
	out.Version = &stored.Version
	out.Added = new(!slices.Contains(before, stored.Version))
	return out, nil
}

func softDelete(s subject) (any, error) {
	if err := s.requireState(); err != nil {
		return nil, err
	}
	if s.Queries("version") == nil {
		return nil, s.do("DELETE", "/subjects/%s", nil, nil)
	}
	n, err := s.QueryInt("version", 0)
	if err != nil || n < 1 {
		return nil, httpd.Errorf(400, "A version is a positive number.")
	}
	return nil, s.do("DELETE", "/subjects/%s/versions/"+strconv.FormatInt(n, 10), nil, nil)
}
