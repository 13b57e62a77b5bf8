// This module supplies package textscan to the linked package credential, without the plugin's dependencies.
module github.com/mesh-audit/mesh-audit/internal/lib/textscan

go 1.27.0
