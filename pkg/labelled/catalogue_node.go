package labelled

// procFamilies returns the metrics of [Proc], which have node_exporter's names.
func procFamilies() []Family {
	return []Family{
		{"node_cpu_seconds_total", Counter, Proc, "Seconds that a core spent in each mode.", []string{"cpu", "mode"}},
		{"node_load1", Gauge, Proc, "Load average over one minute.", nil},
	}
}

// hostFamilies returns the metrics of [Host], which have node_exporter's names.
func hostFamilies() []Family {
	return []Family{
		{"node_network_receive_bytes_total", Counter, Host, "Bytes that the interface received.", []string{"device"}},
	}
}
