package snapshot

// PlaceholderLabel marks an object that represents a resource missing from the input, such as a gateway that is installed elsewhere.
const PlaceholderLabel = "mesh-audit/placeholder"

// Placeholder reports whether the object has PlaceholderLabel.
func (m *Meta) Placeholder() bool { return m.Labels[PlaceholderLabel] != "" }
