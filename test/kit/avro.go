package kit

// InstallAvroReader is InstallPython for fastavro with the codecs of container files.
func InstallAvroReader() (string, error) {
	return installPython("fastavro==1.14.0", "cramjam==2.15.1", "backports.zstd==1.9.0")
}
