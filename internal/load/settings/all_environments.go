package settings

// AllEnvironments returns the environments of the head's settings, including those that the plan does not check.
func (p *Plan) AllEnvironments() []string { return p.files.Head.Environments() }
