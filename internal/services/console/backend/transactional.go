package backend

import (
	"maps"

	"barnabas/client"
	"barnabas/internal/clientkit/cloudclient"
)

// NewTransactionalProducer returns a producer whose own properties, which have its transactional.id, override the
// configured ones. The caller closes it.
func (s *Session) NewTransactionalProducer(own client.Properties) (*client.Producer, error) {
	p := s.laterProperties(client.Properties{"max.block.ms": "10000"})
	maps.Copy(p, own)
	return cloudclient.NewProducer(p, s.options...)
}
