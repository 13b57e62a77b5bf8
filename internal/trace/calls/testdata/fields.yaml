# Classifies every field of Envoy's API on the path of a request. TestEveryField starts at each root and follows the simulated
# fields. It does not enter generic matchers and value types, whose unsupported alternatives make a match unknown.
#
#   simulated  The simulation reads the field.
#   harmless   The field cannot change the outcome of a small request to a healthy, fast backend.
#   unknown    The outcome is unknown if it depends on the field.
#
# The remaining fields are in fields.go. A request that passes one of them reports it as a possible influence.

# Listeners
envoy.config.listener.v3.Listener:
  root: true
  simulated: name address additional_addresses filter_chains filter_chain_matcher use_original_dst default_filter_chain listener_filters
    traffic_direction bind_to_port internal_listener
  harmless: stat_prefix stats_matcher per_connection_buffer_limit_bytes per_connection_buffer_high_watermark_timeout metadata deprecated_v1
    drain_type listener_filters_timeout continue_on_listener_filters_timeout transparent freebind socket_options tcp_fast_open_queue_length
    udp_listener_config connection_balance_config reuse_port enable_reuse_port access_log tcp_backlog_size
    max_connections_to_accept_per_socket_event enable_mptcp ignore_global_conn_limit bypass_overload_manager tcp_keepalive
envoy.config.listener.v3.AdditionalAddress: {simulated: address, harmless: socket_options tcp_keepalive}
envoy.config.core.v3.Address: {simulated: socket_address envoy_internal_address, harmless: pipe}
envoy.config.core.v3.EnvoyInternalAddress: {simulated: server_listener_name, harmless: endpoint_id}
envoy.config.core.v3.SocketAddress:
  simulated: protocol address ipv4_compat port_value
  harmless: resolver_name network_namespace_filepath named_port
envoy.config.core.v3.CidrRange: {simulated: address_prefix prefix_len}
envoy.config.listener.v3.ListenerFilter: {simulated: name filter_disabled typed_config, harmless: config_discovery}
envoy.config.listener.v3.ListenerFilterChainMatchPredicate: {simulated: or_match and_match not_match any_match destination_port_range}
envoy.config.listener.v3.ListenerFilterChainMatchPredicate.MatchSet: {simulated: rules}
envoy.extensions.filters.listener.proxy_protocol.v3.ProxyProtocol:
  root: true
  simulated: allow_requests_without_proxy_protocol
  harmless: rules pass_through_tlvs stat_prefix tlv_location
envoy.config.listener.v3.FilterChain:
  simulated: filter_chain_match filters transport_socket name
  harmless: metadata transport_socket_connect_timeout
envoy.config.listener.v3.FilterChainMatch:
  simulated: destination_port prefix_ranges direct_source_prefix_ranges source_type source_prefix_ranges source_ports server_names
    transport_protocol application_protocols
  harmless: address_suffix suffix_len # Envoy does not implement them
envoy.config.listener.v3.Filter: {simulated: name typed_config config_discovery}
envoy.config.core.v3.ExtensionConfigSource: # the filter is reported as a possible influence
  harmless: config_source default_config apply_default_config_without_warming type_urls
envoy.config.core.v3.TransportSocket: {simulated: name typed_config}
envoy.config.core.v3.TypedExtensionConfig: {simulated: name typed_config}

# TLS. Certificates are assumed to be valid, and peers to share a protocol version and a cipher.
envoy.extensions.transport_sockets.tls.v3.DownstreamTlsContext:
  root: true
  simulated: common_tls_context require_client_certificate
  harmless: require_sni disable_stateful_session_resumption session_timeout ocsp_staple_policy full_scan_certs_on_sni_mismatch
    prefer_client_ciphers session_ticket_keys session_ticket_keys_sds_secret_config disable_stateless_session_resumption
envoy.extensions.transport_sockets.tls.v3.UpstreamTlsContext:
  root: true
  simulated: common_tls_context sni auto_host_sni
  harmless: auto_sni_san_validation allow_renegotiation max_session_keys enforce_rsa_key_usage
envoy.extensions.transport_sockets.tls.v3.CommonTlsContext:
  simulated: tls_certificate_sds_secret_configs alpn_protocols validation_context validation_context_sds_secret_config
    combined_validation_context
  harmless: tls_params tls_certificates tls_certificate_provider_instance custom_tls_certificate_selector
    tls_certificate_certificate_provider tls_certificate_certificate_provider_instance custom_handshaker key_log
    validation_context_certificate_provider validation_context_certificate_provider_instance
envoy.extensions.transport_sockets.tls.v3.SdsSecretConfig: {simulated: name, harmless: sds_config}
envoy.extensions.transport_sockets.tls.v3.CommonTlsContext.CombinedCertificateValidationContext:
  simulated: default_validation_context validation_context_sds_secret_config
  harmless: validation_context_certificate_provider validation_context_certificate_provider_instance
envoy.extensions.transport_sockets.tls.v3.CertificateValidationContext:
  simulated: match_typed_subject_alt_names match_subject_alt_names
  harmless: trusted_ca ca_certificate_provider_instance system_root_certs watched_directory verify_certificate_spki verify_certificate_hash
    require_signed_certificate_timestamp crl allow_expired_certificate trust_chain_verification custom_validator_config
    only_verify_leaf_cert_crl max_verify_depth suppress_client_ca_list
envoy.extensions.transport_sockets.tls.v3.SubjectAltNameMatcher: {simulated: matcher, harmless: san_type oid}

# Network filters
envoy.extensions.filters.network.tcp_proxy.v3.TcpProxy:
  root: true
  simulated: cluster weighted_clusters
  harmless: stat_prefix idle_timeout downstream_idle_timeout upstream_idle_timeout access_log max_connect_attempts backoff_options
    hash_policy tunneling_config max_downstream_connection_duration max_downstream_connection_duration_jitter_percentage
    access_log_flush_interval flush_access_log_on_connected access_log_options proxy_protocol_tlvs proxy_protocol_tlv_merge_policy
    upstream_connect_mode max_early_data_bytes check_drain_close
envoy.extensions.filters.network.tcp_proxy.v3.TcpProxy.WeightedCluster: {simulated: clusters}
envoy.extensions.filters.network.tcp_proxy.v3.TcpProxy.WeightedCluster.ClusterWeight: {simulated: name weight, harmless: metadata_match}
envoy.extensions.filters.network.rbac.v3.RBAC:
  root: true
  simulated: rules shadow_rules shadow_rules_stat_prefix
  harmless: stat_prefix enforcement_type delay_deny
  unknown: matcher
envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager:
  root: true
  simulated: codec_type http_filters common_http_protocol_options http_protocol_options http2_protocol_options max_request_headers_kb
    use_remote_address xff_num_trusted_hops internal_address_config skip_xff_append via generate_request_id preserve_external_request_id
    forward_client_cert_details set_current_client_cert_details upgrade_configs normalize_path merge_slashes
    path_with_escaped_slashes_action local_reply_config strip_matching_host_port strip_trailing_host_dot append_x_forwarded_port rds
    route_config strip_any_host_port
  harmless: stat_prefix add_user_agent tracing http1_safe_max_connection_duration http3_protocol_options server_name
    server_header_transformation stream_idle_timeout stream_flush_timeout request_timeout request_headers_timeout drain_timeout
    drain_timeout_jitter delayed_close_timeout access_log access_log_flush_interval flush_access_log_on_new_request access_log_options
    always_set_request_id_in_response proxy_100_continue request_id_extension stream_error_on_invalid_http_message proxy_status_config
    append_local_overload add_proxy_protocol_connection_state record_route_resolution_stats
envoy.extensions.filters.network.http_connection_manager.v3.Rds: {simulated: route_config_name, harmless: config_source}
envoy.extensions.filters.network.http_connection_manager.v3.HttpFilter:
  simulated: name disabled typed_config config_discovery
  harmless: is_optional
envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager.InternalAddressConfig:
  simulated: cidr_ranges
  harmless: unix_sockets
envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager.SetCurrentClientCertDetails:
  simulated: subject uri
  harmless: cert chain dns issuer format
envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager.UpgradeConfig: {simulated: upgrade_type enabled}
envoy.extensions.filters.network.http_connection_manager.v3.LocalReplyConfig: {simulated: mappers, harmless: body_format}
envoy.extensions.filters.network.http_connection_manager.v3.ResponseMapper:
  simulated: status_code
  harmless: body body_format_override headers_to_add
  unknown: filter # unless it tests the status, a flag or a header; the original status is then reported
envoy.config.core.v3.HttpProtocolOptions:
  simulated: max_headers_count headers_with_underscores_action
  harmless: idle_timeout max_connection_duration max_connection_duration_jitter max_response_headers_kb max_stream_duration
    max_requests_per_connection
envoy.config.core.v3.Http1ProtocolOptions:
  simulated: allow_custom_methods ignore_http_11_upgrade
  harmless: allow_absolute_url accept_http_10 default_host_for_http_10 header_key_format enable_trailers allow_chunked_length
    override_stream_error_on_invalid_http_message send_fully_qualified_url use_balsa_parser
envoy.config.core.v3.Http2ProtocolOptions:
  simulated: allow_connect
  harmless: hpack_table_size max_concurrent_streams initial_stream_window_size initial_connection_window_size allow_metadata
    max_outbound_frames max_outbound_control_frames max_consecutive_inbound_frames_with_empty_payload
    max_inbound_priority_frames_per_stream max_inbound_window_update_frames_per_data_frame_sent stream_error_on_invalid_http_messaging
    override_stream_error_on_invalid_http_message custom_settings_parameters connection_keepalive use_oghttp2_codec max_metadata_size
    enable_huffman_encoding max_header_field_size_kb disallow_obs_text stream_reset_burst stream_reset_rate

# HTTP filters. Any other filter is in filters.go's list of passive filters, or is reported as a possible influence, as ext_authz is.
envoy.extensions.filters.http.router.v3.Router:
  root: true
  simulated: suppress_envoy_headers
  harmless: dynamic_stats start_child_span upstream_log upstream_log_options respect_expected_rq_timeout
    suppress_grpc_request_failure_code_stats reject_connect_request_early_data
envoy.extensions.filters.http.rbac.v3.RBAC:
  root: true
  simulated: rules shadow_rules shadow_rules_stat_prefix
  harmless: rules_stat_prefix track_per_rule_stats
  unknown: matcher
envoy.config.rbac.v3.RBAC: {simulated: action policies, harmless: audit_logging_options}
envoy.config.rbac.v3.Policy: {simulated: permissions principals, harmless: cel_config, unknown: condition checked_condition}
envoy.config.rbac.v3.Permission:
  simulated: and_rules or_rules any header url_path destination_ip destination_port destination_port_range metadata not_rule
    requested_server_name uri_template
  unknown: matcher sourced_metadata
envoy.config.rbac.v3.Permission.Set: {simulated: rules}
envoy.config.rbac.v3.Principal:
  simulated: and_ids or_ids any authenticated source_ip direct_remote_ip remote_ip header url_path metadata filter_state not_id
  unknown: sourced_metadata custom
envoy.config.rbac.v3.Principal.Set: {simulated: ids}
envoy.config.rbac.v3.Principal.Authenticated: {simulated: principal_name}
envoy.extensions.filters.http.jwt_authn.v3.JwtAuthentication:
  root: true
  simulated: providers rules bypass_cors_preflight requirement_map
  harmless: strip_failure_response stat_prefix
envoy.extensions.filters.http.jwt_authn.v3.JwtProvider:
  simulated: issuer audiences forward from_headers from_params from_cookies forward_payload_header pad_forward_payload_header
    payload_in_metadata normalize_payload_in_metadata clock_skew_seconds claim_to_headers clear_route_cache
  harmless: jwt_cache_config remote_jwks local_jwks # signatures are assumed to be valid
envoy.extensions.filters.http.jwt_authn.v3.JwtProvider.NormalizePayload: {simulated: space_delimited_claims}
envoy.extensions.filters.http.jwt_authn.v3.JwtHeader: {simulated: name value_prefix}
envoy.extensions.filters.http.jwt_authn.v3.JwtClaimToHeader: {simulated: header_name claim_name}
envoy.extensions.filters.http.jwt_authn.v3.RequirementRule: {simulated: match requires requirement_name}
envoy.extensions.filters.http.jwt_authn.v3.JwtRequirement:
  simulated: provider_name provider_and_audiences requires_any requires_all allow_missing_or_failed allow_missing
envoy.extensions.filters.http.jwt_authn.v3.ProviderWithAudiences: {simulated: provider_name audiences}
envoy.extensions.filters.http.jwt_authn.v3.JwtRequirementOrList: {simulated: requirements}
envoy.extensions.filters.http.jwt_authn.v3.JwtRequirementAndList: {simulated: requirements}
envoy.extensions.filters.http.fault.v3.HTTPFault:
  root: true
  simulated: delay abort headers
  harmless: max_active_faults response_rate_limit delay_percent_runtime abort_percent_runtime delay_duration_runtime
    abort_http_status_runtime max_active_faults_runtime response_rate_limit_percent_runtime abort_grpc_status_runtime
    disable_downstream_cluster_stats filter_metadata
envoy.extensions.filters.http.fault.v3.FaultAbort: {simulated: percentage http_status grpc_status, harmless: response_body}
envoy.extensions.filters.common.fault.v3.FaultDelay: {simulated: percentage fixed_delay}
envoy.extensions.filters.http.cors.v3.CorsPolicy:
  root: true
  simulated: allow_origin_string_match allow_methods allow_headers expose_headers max_age allow_credentials filter_enabled
    forward_not_matching_preflights
  harmless: shadow_enabled allow_private_network_access
envoy.extensions.filters.http.health_check.v3.HealthCheck: {root: true, simulated: pass_through_mode headers, harmless: cache_time}
envoy.config.core.v3.RuntimeFractionalPercent: {simulated: default_value, harmless: runtime_key}

# Routes. Rate limits need a filter, which is reported as a possible influence.
envoy.config.route.v3.RouteConfiguration:
  root: true
  simulated: name virtual_hosts internal_only_headers response_headers_to_add response_headers_to_remove request_headers_to_add
    request_headers_to_remove most_specific_header_mutations_wins ignore_port_in_host_matching vhost_header
    ignore_path_parameters_in_path_matching typed_per_filter_config
  harmless: validate_clusters max_direct_response_body_size_bytes cluster_specifier_plugins request_mirror_policies metadata
envoy.config.route.v3.VirtualHost:
  simulated: name domains routes require_tls request_headers_to_add request_headers_to_remove response_headers_to_add
    response_headers_to_remove typed_per_filter_config include_request_attempt_count retry_policy
  harmless: virtual_clusters rate_limits include_attempt_count_in_response retry_policy_typed_config hedge_policy
    include_is_timeout_retry_header per_request_buffer_limit_bytes request_body_buffer_limit request_mirror_policies metadata
  unknown: matcher
envoy.config.route.v3.Route:
  simulated: name match typed_per_filter_config request_headers_to_add request_headers_to_remove response_headers_to_add
    response_headers_to_remove route redirect direct_response
  harmless: metadata decorator tracing per_request_buffer_limit_bytes stat_prefix request_body_buffer_limit
  unknown: filter_action non_forwarding_action
envoy.config.route.v3.RouteMatch:
  simulated: case_sensitive runtime_fraction headers query_parameters cookies grpc tls_context dynamic_metadata prefix path safe_regex
    connect_matcher path_separated_prefix path_match_policy
  unknown: filter_state
envoy.config.route.v3.HeaderMatcher:
  simulated: name invert_match treat_missing_header_as_empty exact_match safe_regex_match range_match present_match prefix_match
    suffix_match contains_match string_match
envoy.config.route.v3.QueryParameterMatcher: {simulated: name string_match present_match}
envoy.config.route.v3.CookieMatcher: {simulated: name string_match invert_match}
envoy.config.route.v3.RouteMatch.TlsContextMatchOptions: {simulated: presented validated}
envoy.config.route.v3.RouteAction:
  simulated: cluster_not_found_response_code prefix_rewrite regex_rewrite path_rewrite_policy append_x_forwarded_host timeout retry_policy
    upgrade_configs cluster cluster_header weighted_clusters host_rewrite_literal auto_host_rewrite host_rewrite_header
    host_rewrite_path_regex
  harmless: idle_timeout flush_timeout early_data_policy retry_policy_typed_config request_mirror_policies priority rate_limits
    include_vh_rate_limits hash_policy max_grpc_timeout grpc_timeout_offset internal_redirect_policy internal_redirect_action
    max_internal_redirects hedge_policy max_stream_duration
  unknown: cluster_specifier_plugin inline_cluster_specifier_plugin
envoy.config.route.v3.RouteAction.UpgradeConfig: {simulated: upgrade_type enabled, harmless: connect_config}
envoy.config.route.v3.RetryPolicy:
  simulated: per_try_timeout
  harmless: retry_on num_retries per_try_idle_timeout retry_priority retry_host_predicate retry_options_predicates
    host_selection_retry_max_attempts retriable_status_codes retry_back_off rate_limited_retry_back_off retriable_headers
    retriable_request_headers refresh_cluster_on_retry
envoy.config.route.v3.WeightedCluster: {simulated: clusters, harmless: total_weight runtime_key_prefix header_name use_hash_policy}
envoy.config.route.v3.WeightedCluster.ClusterWeight:
  simulated: name cluster_header weight request_headers_to_add request_headers_to_remove response_headers_to_add
    response_headers_to_remove host_rewrite_literal
envoy.config.route.v3.RedirectAction:
  simulated: host_redirect port_redirect response_code strip_query https_redirect scheme_redirect path_redirect prefix_rewrite regex_rewrite
envoy.config.route.v3.DirectResponseAction: {simulated: status, harmless: body body_format}
envoy.config.core.v3.HeaderValueOption: {simulated: header append append_action keep_empty_value}
envoy.config.core.v3.HeaderValue: {simulated: key value, harmless: raw_value}

# Clusters. Every endpoint that can receive traffic is traced, so the load balancing algorithm is harmless.
envoy.config.cluster.v3.Cluster:
  root: true
  simulated: transport_socket_matches name eds_cluster_config circuit_breakers http2_protocol_options typed_extension_protocol_options
    transport_socket metadata type cluster_type original_dst_lb_config load_assignment
  harmless: alt_stat_name stats_matcher connect_timeout per_connection_buffer_limit_bytes per_connection_buffer_high_watermark_timeout
    lb_policy max_requests_per_connection upstream_http_protocol_options common_http_protocol_options http_protocol_options
    dns_refresh_rate dns_jitter dns_failure_refresh_rate respect_dns_ttl dns_lookup_family dns_resolvers use_tcp_for_dns_lookups
    dns_resolution_config typed_dns_resolver_config wait_for_warm_on_init outlier_detection cleanup_interval upstream_bind_config
    lb_subset_config common_lb_config protocol_selection upstream_connection_options close_connections_on_host_health_failure
    ignore_health_on_host_removal filters load_balancing_policy lrs_server lrs_report_endpoint_metrics track_timeout_budgets
    track_cluster_stats preconnect_policy connection_pool_per_downstream_connection queuing_policies ring_hash_lb_config maglev_lb_config
    least_request_lb_config round_robin_lb_config
envoy.config.cluster.v3.Cluster.TransportSocketMatch: {simulated: name match transport_socket}
envoy.config.cluster.v3.Cluster.EdsClusterConfig: {simulated: service_name, harmless: eds_config}
envoy.config.cluster.v3.Cluster.CustomClusterType: {simulated: name typed_config}
envoy.config.cluster.v3.Cluster.OriginalDstLbConfig:
  simulated: upstream_port_override
  harmless: use_http_header http_header_name metadata_key # without the header or the key, Envoy uses the original destination
envoy.config.cluster.v3.CircuitBreakers: {simulated: thresholds, harmless: per_host_thresholds}
envoy.config.cluster.v3.CircuitBreakers.Thresholds:
  simulated: priority max_pending_requests
  harmless: max_connections max_requests max_retries retry_budget track_remaining max_connection_pools
envoy.config.core.v3.Metadata: {simulated: filter_metadata, harmless: typed_filter_metadata}
envoy.config.endpoint.v3.ClusterLoadAssignment: {simulated: cluster_name endpoints policy, harmless: named_endpoints}
envoy.config.endpoint.v3.ClusterLoadAssignment.Policy:
  simulated: overprovisioning_factor
  harmless: drop_overloads endpoint_stale_after weighted_priority_health
envoy.config.endpoint.v3.LocalityLbEndpoints:
  simulated: metadata lb_endpoints priority
  harmless: locality load_balancing_weight proximity load_balancer_endpoints leds_cluster_locality_config
envoy.config.endpoint.v3.LbEndpoint: {simulated: health_status metadata load_balancing_weight endpoint, harmless: endpoint_name}
envoy.config.endpoint.v3.Endpoint: {simulated: address hostname, harmless: health_check_config additional_addresses observability_name}
envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
  root: true
  simulated: upstream_http_protocol_options explicit_http_config use_downstream_protocol_config auto_config
  harmless: common_http_protocol_options http_filters outlier_detection request_mirror_policies hash_policy retry_policy
envoy.config.core.v3.UpstreamHttpProtocolOptions: {simulated: auto_sni auto_san_validation}
envoy.extensions.upstreams.http.v3.HttpProtocolOptions.ExplicitHttpConfig:
  simulated: http2_protocol_options
  harmless: http_protocol_options
envoy.extensions.upstreams.http.v3.HttpProtocolOptions.UseDownstreamHttpConfig:
  harmless: http_protocol_options http2_protocol_options http3_protocol_options
envoy.extensions.upstreams.http.v3.HttpProtocolOptions.AutoHttpConfig:
  harmless: http_protocol_options http2_protocol_options http3_protocol_options alternate_protocols_cache_options
