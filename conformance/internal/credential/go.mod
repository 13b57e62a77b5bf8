// This module supplies package credential to the linked package calls, without the plugin's dependencies.
module github.com/mesh-audit/mesh-audit/internal/resource/credential

go 1.27.0
