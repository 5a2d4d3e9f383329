package kit

// InstallJQ installs jq.
func InstallJQ() error { return installDebian([]string{"/usr/bin/jq"}, "jq") }
