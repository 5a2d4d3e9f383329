package loader

import "barnabas/internal/kraft/metadata/image"

// Image is the last image that all publishers were given; an empty one before that.
func (l *Loader) Image() *image.Image { return l.shown.Load() }
