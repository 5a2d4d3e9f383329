package iceberg

import (
	"testing"

	"barnabas/internal/objectstore/s3test"
)

func TestMain(m *testing.M) { s3test.Main(m) }
