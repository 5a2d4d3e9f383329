package rights

import (
	"cmp"
	"errors"
	"slices"

	"barnabas/internal/httpd"
	"barnabas/internal/services/registry/catalog"
)

// CheckTarget is Check for a request that follows an alias.
func (j Judge) CheckTarget(a Action, subject string) error {
	refusal := j.Check(a, j.State.Resolve(subject))
	if refusal == nil {
		return nil
	}
	// Only a caller with the right on the alias learns its target (invariant 1).
	return cmp.Or(j.Check(a, subject), refusal)
}

// CheckVersion decides about reading one version. Any login may read one that another refers to, because
// a consumer needs it to read the referrer.
func (j Judge) CheckVersion(subject string, number int32, filter catalog.Filter) error {
	refusal := j.CheckTarget(Read, subject)
	if refusal == nil {
		return nil
	}
	if v, err := j.State.VersionInAnyContext(j.State.Resolve(subject), number, filter); err == nil && j.State.IsReferenced(v.Subject, number) {
		return nil
	}
	return refusal
}

// CheckComparison decides about comparing a schema with those of a subject.
func (j Judge) CheckComparison(subject string, r catalog.Request) error {
	return cmp.Or(j.CheckTarget(Read, subject), j.checkReferences(j.State.Resolve(subject), r))
}

// CheckLookup decides about finding a schema in a subject.
func (j Judge) CheckLookup(subject string, r catalog.Request, filter catalog.Filter) error {
	target := j.State.Resolve(subject)
	refusal := j.CheckComparison(subject, r)
	if refusal == nil || !j.mayBeImport(target, r) {
		return refusal
	}
	if _, err := j.State.Search(target, r, filter); err != nil {
		return refusal
	}
	return nil
}

// CheckRegistration decides about a registration before it is tried. CheckNewVersion decides about its result.
func (j Judge) CheckRegistration(subject string, r catalog.Request) error {
	target := j.State.Resolve(subject)
	refusal := cmp.Or(j.CheckTarget(Register, subject), j.checkReferences(target, r))
	if refusal == nil || !j.mayBeImport(target, r) {
		return refusal
	}
	if _, records, err := j.State.Register(target, j.Limit(target, r), 0); err != nil || len(records) > 0 {
		return refusal
	}
	return nil
}

// mayBeImport reports whether a caller without a right on a subject may learn that it has a schema.
// A serializer registers or looks up each file that its schema imports, also another team's.
func (j Judge) mayBeImport(subject string, r catalog.Request) bool {
	return j.isClaimed(subject) && r.IsSelfContained() && j.checkReferences(subject, r) == nil
}

func (j Judge) isClaimed(subject string) bool { return ownerOf(subject, j.ACLs.Naming).kind == claimed }

// checkReferences enforces invariant 2. Errors and responses quote what a schema refers to.
func (j Judge) checkReferences(subject string, r catalog.Request) error {
	for _, reference := range r.References {
		target := reference.Target(subject)
		if refusal := j.Check(Read, target); refusal != nil && !j.isPublic(target, reference.Version) {
			return refusal
		}
	}
	return nil
}

// isPublic reports whether the version that a reference in a request means has a referrer already.
func (j Judge) isPublic(subject string, number int32) bool {
	if v, err := j.State.Version(subject, number, catalog.Live); err == nil {
		number = v.Version
	}
	return j.State.IsReferenced(subject, number)
}

// Limit returns a request as it applies to the caller in a subject that is no alias.
func (j Judge) Limit(subject string, r catalog.Request) catalog.Request {
	r.IsShared = j.May(Register, subject) && !j.May(Override, subject)
	return r
}

// CheckNewVersion decides about the version that a registration would add.
func (j Judge) CheckNewVersion(v *catalog.Version, r catalog.Request) error {
	if j.State.ModeInScope(v.Subject) == catalog.Import {
		if err := j.CheckImport(); err != nil {
			return err
		}
	}
	if r.Force || !j.State.InheritsAnnotations(v) {
		if err := j.Check(Override, v.Subject); err != nil {
			return err
		}
	}
	// A reference blocks the deletion of its target. An import exists to be referred to, but a topic's schema does not.
	for _, reference := range v.References {
		target := reference.Target(v.Subject)
		if refusal := j.Check(Read, target); refusal != nil && !j.isClaimed(target) && !j.refersTo(v.Subject, target, reference.Version) {
			return refusal
		}
	}
	return nil
}

// refersTo reports whether a live version of a subject refers to a version already.
func (j Judge) refersTo(subject, target string, number int32) bool {
	referrers := j.State.Referrers(&catalog.Version{Subject: target, Version: number}, catalog.Live)
	return slices.ContainsFunc(referrers, func(v *catalog.Version) bool { return v.Subject == subject })
}

// CheckAlias decides about making a subject an alias. That needs the right to configure the target too.
// Otherwise an administrator who deletes the alias's subject could be led to delete another team's.
func (j Judge) CheckAlias(subject, alias string) error {
	target := catalog.Reference{Subject: alias}.Target(subject)
	if alias == "" || target == j.State.Resolve(subject) {
		return nil
	}
	return j.Check(Configure, target)
}

// Keep removes the versions with whose subjects the caller may not do something. It changes the slice.
func (j Judge) Keep(a Action, versions []*catalog.Version) []*catalog.Version {
	var last *catalog.Version
	allowed := false
	return slices.DeleteFunc(versions, func(v *catalog.Version) bool {
		if last == nil || v.Subject != last.Subject {
			last = v
			allowed = j.May(a, v.Subject)
		}
		return !allowed
	})
}

// Contexts returns the default context and those in which the caller may describe a subject, or all for a
// caller who may configure them.
func (j Judge) Contexts() []string {
	all := j.State.Contexts()
	if j.ACLs.Has(onSettings()) {
		return all
	}
	return slices.DeleteFunc(all, func(name string) bool {
		return name != catalog.DefaultContext && len(j.Keep(Describe, j.State.WithPrefix(catalog.Qualify(name, ""), catalog.All))) == 0
	})
}

// Redact removes from an error the name of a subject that the caller may not describe (invariant 1).
func (j Judge) Redact(err error) error {
	referenced, ok := errors.AsType[*catalog.ReferencedError](err)
	if !ok || j.May(Describe, referenced.Referrer.Subject) {
		return err
	}
	return httpd.Errorf(catalog.CodeReferenceExists, "Version %d of subject '%s' is referenced by a subject that %s may not describe. An administrator can see which.",
		referenced.Target.Version, referenced.Target.Subject, j.ACLs.Principal())
}
