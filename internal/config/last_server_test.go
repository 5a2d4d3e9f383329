package config

import "testing"

func TestSeparateMetadataDirectoryOfAnotherImage(t *testing.T) {
	for _, c := range []struct{ metadata, environ string }{
		{"/meta", "KAFKA_LOG_DIRS=ROOT" + confluentLogDir},
		{"/meta", ""},
		{confluentLogDir, "KAFKA_LOG_DIRS=ROOT" + confluentLogDir},
		{confluentLogDir, ""},
		{apacheSampleLogDir, ""},
	} {
		b := newBox(t)
		b.storeKafka(c.metadata)
		b.write(confluentLogDir+"/meta.properties", "version=1\nnode.id=1\ncluster.id=kafka\n")
		b.write(confluentLogDir+"/orders-0/00000000000000000000.log", "")
		b.expect("KAFKA_METADATA_LOG_DIR=ROOT"+c.metadata+" "+c.environ, "["+confluentLogDir+"] []")
	}
}
