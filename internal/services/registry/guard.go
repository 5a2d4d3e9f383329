package registry

import (
	"barnabas/internal/httpd"
	"barnabas/internal/services/access"
	"barnabas/internal/services/registry/catalog"
	"barnabas/internal/services/registry/rights"
)

// operation is a handler with the right that it needs. A route takes nothing else, and only the functions of
// this file make one, so that each route states its right.
type operation struct {
	// change is httpd.Route.Change.
	change string
	handle func(*httpd.Request) (any, error)
}

// view is a request with the state and the caller's rights of one moment. A handler gets one only after
// its route's right has been checked in that state, so that an alias cannot change in between.
type view struct {
	rights.Judge
	r *httpd.Request
	// schema is the body, if that is a schema.
	schema catalog.Request
	// takenID is that of store.Decide. Only a change has it.
	takenID func(context string) int32
}

// subject returns the subject that the path means.
func (in view) subject() string { return in.State.Resolve(scopeOf(in.r)) }

// need checks the right of a route.
type need func(view) error

// onSubject needs a right on the subject in the path, or on its target if it is an alias.
func onSubject(a rights.Action) need {
	return func(in view) error { return in.CheckTarget(a, scopeOf(in.r)) }
}

// onSettings needs a right on the subject or context in the path, or else on the registry. An alias has settings of its own.
func onSettings(a rights.Action) need {
	return func(in view) error { return in.Check(a, scopeOf(in.r)) }
}

func toReadVersion(in view) error {
	number, err := versionOf(in.r)
	if err != nil {
		return err
	}
	return in.CheckVersion(scopeOf(in.r), number, filterOf(in.r))
}

func toLookUp(in view) error   { return in.CheckLookup(scopeOf(in.r), in.schema, filterOf(in.r)) }
func toCompare(in view) error  { return in.CheckComparison(scopeOf(in.r), in.schema) }
func toRegister(in view) error { return in.CheckRegistration(scopeOf(in.r), in.schema) }

// forAnyLogin is an operation whose response names no subject.
func forAnyLogin(handle func(*httpd.Request) (any, error)) operation {
	return operation{handle: handle}
}

// lists is an operation for any login, whose handler leaves out what the caller may not see.
func (g *registry) lists(handle func(view) (any, error)) operation {
	return g.reads(func(view) error { return nil }, handle)
}

// reads is an operation on a state with the changes that other instances have acknowledged.
func (g *registry) reads(right need, handle func(view) (any, error)) operation {
	return operation{handle: func(r *httpd.Request) (any, error) { return g.read(view{r: r}, right, handle) }}
}

// compares is reads for a request whose body is a schema.
func (g *registry) compares(right need, handle func(view) (any, error)) operation {
	return operation{handle: func(r *httpd.Request) (any, error) {
		schema, err := g.readSchema(r)
		if err != nil {
			return nil, err
		}
		return g.read(view{r: r, schema: schema}, right, handle)
	}}
}

func (g *registry) read(in view, right need, handle func(view) (any, error)) (any, error) {
	in.State = g.latest(in.r)
	err := access.CallerOf(in.r).Require(in.r.Context(), func(acls access.Rights) error {
		in.ACLs = acls
		return right(in)
	})
	if err != nil {
		return nil, err
	}
	return handle(in)
}

// decision returns the response and the records of a change. It may be called several times.
type decision func(view) (any, []catalog.Record, error)

// changes is an operation that the audit log has under a name. parse reads the request.
func (g *registry) changes(name string, right need, parse func(*httpd.Request) (decision, error)) operation {
	return operation{change: name, handle: func(r *httpd.Request) (any, error) {
		nameResource(r, scopeOf(r))
		decide, err := parse(r)
		if err != nil {
			return nil, err
		}
		return g.change(view{r: r}, right, decide)
	}}
}

// registers is changes for a request whose body is a schema.
func (g *registry) registers(name string, right need, decide decision) operation {
	return operation{change: name, handle: func(r *httpd.Request) (any, error) {
		nameResource(r, scopeOf(r))
		schema, err := g.readSchema(r)
		if err != nil {
			return nil, err
		}
		return g.change(view{r: r, schema: schema}, right, decide)
	}}
}

// withoutBody is the parse of a change that has nothing to read.
func withoutBody(decide decision) func(*httpd.Request) (decision, error) {
	return func(*httpd.Request) (decision, error) { return decide, nil }
}

// change returns the response that decide gave with the records that were written. The ACLs are read again outside
// the store's change, so that a refused caller does not block other writers.
func (g *registry) change(in view, right need, decide decision) (response any, err error) {
	refusal := access.CallerOf(in.r).Require(in.r.Context(), func(acls access.Rights) error {
		in.ACLs = acls
		response, err = g.write(in, right, decide)
		if rights.IsRefusal(err) {
			return err
		}
		return nil
	})
	if refusal != nil {
		return nil, refusal
	}
	return response, err
}

func (g *registry) write(in view, right need, decide decision) (response any, err error) {
	err = g.store.Change(in.r.Context(), func(s *catalog.Snapshot, takenID func(string) int32) (records []catalog.Record, err error) {
		in.State = s
		in.takenID = takenID
		if err := right(in); err != nil {
			return nil, err
		}
		response, records, err = decide(in)
		if err == nil && len(records) > 0 && !g.config.writable {
			err = httpd.Errorf(catalog.CodeNotPermitted, "This instance has leader.eligibility=false; send changes to another one.")
		}
		return records, in.Redact(err)
	})
	return response, err
}

// changedSubject is subject for a change, whose line in the audit log then names the target of an alias.
func (in view) changedSubject() string {
	subject := in.subject()
	nameResource(in.r, subject)
	return subject
}

// nameResource gives the audit log a subject or a context. For the registry it has the path.
func nameResource(r *httpd.Request, scope string) {
	switch context, name := catalog.Split(scope); {
	case name != "":
		r.Resource = "SUBJECT:" + scope
	case scope != "":
		r.Resource = "CONTEXT:" + context
	}
}
