package kit

// InstallAvroReader is InstallPython for fastavro with the codecs of container files.
func InstallAvroReader() (string, error) {
	return installPython("fastavro==1.16.0", "cramjam==2.16.0")
}
