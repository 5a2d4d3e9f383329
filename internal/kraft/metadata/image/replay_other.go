package image

import (
	"cmp"
	"fmt"

	"barnabas/internal/base/immut"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
)

func (b *Builder) replayFeature(r *metarec.FeatureLevelRecord) error {
	switch {
	case r.Name == kafka.FeatureMetadataVersion:
		mv := kafka.MetadataVersion(r.FeatureLevel)
		if !mv.Known() {
			return fmt.Errorf("metadata.version level %d is not supported: this release knows %d to %d; a cluster below level %d must be upgraded to it by an older release first",
				r.FeatureLevel, kafka.MinMetadataVersion, kafka.LatestMetadataVersion, kafka.MinMetadataVersion)
		}
		b.img.Features.MetadataVersion = mv
	case r.Name == kafka.FeatureKRaftVersion:
		return nil // its level is told by control records
	case r.FeatureLevel == 0:
		immut.Delete(&b.img.Features.Levels, b.owner, r.Name)
	default:
		immut.Set(&b.img.Features.Levels, b.owner, r.Name, r.FeatureLevel)
	}
	b.changes.features.add(r.Name)
	return nil
}

func (b *Builder) replayConfig(r *metarec.ConfigRecord) {
	resource := ConfigResource{Type: ResourceType(r.ResourceType), Name: r.ResourceName}
	values, ok := immut.Get(b.img.Configs.byResource, resource)
	if !ok {
		values = immut.New[string, string](cmp.Compare[string])
	}
	if r.Value != nil {
		immut.Set(&values, b.owner, r.Name, *r.Value)
	} else {
		immut.Delete(&values, b.owner, r.Name)
	}
	if immut.Len(values) > 0 {
		immut.Set(&b.img.Configs.byResource, b.owner, resource, values)
	} else {
		immut.Delete(&b.img.Configs.byResource, b.owner, resource)
	}
	b.changes.configs.add(resource)
}

func (b *Builder) replayQuota(r *metarec.ClientQuotaRecord) {
	key := QuotaKeyOf(r.Entity)
	next := &Quota{Entity: sortedEntity(r.Entity), Values: immut.New[string, float64](cmp.Compare[string])}
	if old, ok := immut.Get(b.img.Quotas, key); ok {
		next.Values = old.Values
	}
	if r.Remove {
		immut.Delete(&next.Values, b.owner, r.Key)
	} else {
		immut.Set(&next.Values, b.owner, r.Key, r.Value)
	}
	if immut.Len(next.Values) > 0 {
		immut.Set(&b.img.Quotas, b.owner, key, next)
	} else {
		immut.Delete(&b.img.Quotas, b.owner, key)
	}
	b.changes.quotas.add(key)
}

// replayAccess replays what says who may do what.
func (b *Builder) replayAccess(m metarec.Message) error {
	switch r := m.(type) {
	case *metarec.AccessControlEntryRecord:
		immut.Set(&b.img.ACLs, b.owner, r.ID, r)
		b.changes.acls.add(r.ID)
	case *metarec.RemoveAccessControlEntryRecord:
		if !immut.Delete(&b.img.ACLs, b.owner, r.ID) {
			return fmt.Errorf("there is no ACL with id %s to remove", r.ID)
		}
		b.changes.acls.add(r.ID)
	case *metarec.UserScramCredentialRecord:
		key := SCRAMKey{r.Mechanism, r.Name}
		if origin := b.img.SCRAMOrigin(key); origin != nil {
			immut.Set(&b.img.scramOrigins, b.owner, key, origin)
		}
		immut.Set(&b.img.SCRAM, b.owner, key, r)
		b.changes.scram.add(key)
	case *metarec.RemoveUserScramCredentialRecord:
		key := SCRAMKey{r.Mechanism, r.Name}
		immut.Delete(&b.img.SCRAM, b.owner, key)
		immut.Delete(&b.img.scramOrigins, b.owner, key)
		b.changes.scram.add(key)
	case *metarec.DelegationTokenRecord:
		immut.Set(&b.img.Tokens, b.owner, r.TokenID, r)
		b.changes.tokens.add(r.TokenID)
	case *metarec.RemoveDelegationTokenRecord:
		immut.Delete(&b.img.Tokens, b.owner, r.TokenID)
		b.changes.tokens.add(r.TokenID)
	default:
		return fmt.Errorf("a record %s cannot stand here", m.Type())
	}
	return nil
}
