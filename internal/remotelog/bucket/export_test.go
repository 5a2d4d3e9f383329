package bucket

import "context"

// DeleteObject succeeds also if the object does not exist.
func (b *Bucket) DeleteObject(ctx context.Context, name string) error {
	key := b.layout.Prefix + name
	return objectError(key, b.store.Delete(ctx, key))
}
