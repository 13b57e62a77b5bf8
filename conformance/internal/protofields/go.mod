// This module supplies the part of package protofields that the linked package calls needs, without the plugin's dependencies.
module github.com/mesh-audit/mesh-audit/internal/lib/protofields

go 1.27.0
