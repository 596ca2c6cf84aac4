//! What the loss of each directive means. [pure]
//!
//! The lists cover the HTTP modules in the image of ingress-nginx 1.15: those of nginx that its
//! `images/nginx/rootfs/build.sh` builds, and Brotli, headers-more, set-misc, GeoIP2, ModSecurity,
//! digest authentication, njs, Lua and OpenTelemetry. A name that ends with `_` stands for all that
//! start with it.

/// The meaning of a directive that is not converted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Loss {
    /// It tunes a part of nginx that shards do not have.
    Unneeded,
    /// Users can notice its loss, but it restricts nothing.
    Harmless,
    /// It can restrict requests, or choose what answers them. With what to use instead.
    Refused(&'static str),
    /// Unless it is converted, it counts as a restriction.
    Unlisted,
}

const UNNEEDED: &str = "\
    access_log error_log rewrite_log log_not_found log_subrequest open_log_file_cache uninitialized_variable_warn \
    aio aio_write directio directio_alignment read_ahead sendfile sendfile_max_chunk output_buffers postpone_output \
    open_file_cache open_file_cache_ tcp_nodelay tcp_nopush send_lowat lingering_ reset_timedout_connection keepalive_ \
    client_body_buffer_size client_body_in_file_only client_body_in_single_buffer client_body_temp_path \
    client_header_buffer_size large_client_header_buffers connection_pool_size request_pool_size \
    subrequest_output_buffer_size chunked_transfer_encoding etag if_modified_since msie_padding server_tokens \
    resolver resolver_timeout server_names_hash_ types_hash_ variables_hash_ map_hash_ referer_hash_ \
    http2_body_preread_size http2_chunk_size http2_idle_timeout http2_max_concurrent_pushes http2_max_field_size \
    http2_max_header_size http2_max_requests http2_pool_size http2_push http2_push_preload http2_recv_ \
    http2_streams_index_size http3_stream_buffer_size quic_ ssl_buffer_size ssl_certificate_cache ssl_ocsp_cache \
    proxy_http_version proxy_buffering proxy_buffers proxy_buffer_size proxy_busy_buffers_size proxy_request_buffering \
    proxy_cache_bypass proxy_pass_header proxy_max_temp_file_size proxy_temp_ proxy_headers_hash_ proxy_send_lowat \
    proxy_socket_ proxy_ssl_session_reuse proxy_ssl_certificate_cache \
    grpc_buffer_size grpc_pass_header grpc_socket_ grpc_ssl_session_reuse grpc_ssl_certificate_cache \
    fastcgi_buffer_size fastcgi_buffering fastcgi_buffers fastcgi_busy_buffers_size fastcgi_request_buffering \
    fastcgi_max_temp_file_size fastcgi_temp_ fastcgi_keep_conn fastcgi_send_lowat fastcgi_socket_ \
    fastcgi_connect_timeout fastcgi_read_timeout fastcgi_send_timeout \
    limit_req_log_level limit_conn_log_level modsecurity_transaction_id";

const HARMLESS: &str = "\
    proxy_cache proxy_cache_ proxy_no_cache proxy_ignore_headers proxy_store proxy_store_access proxy_force_ranges \
    fastcgi_cache fastcgi_cache_ fastcgi_no_cache fastcgi_ignore_headers grpc_ignore_headers \
    error_page recursive_error_pages proxy_intercept_errors grpc_intercept_errors fastcgi_intercept_errors \
    gzip gzip_ postpone_gzipping gunzip gunzip_buffers brotli brotli_ \
    charset charset_ override_charset source_charset sub_filter sub_filter_ add_after_body add_before_body addition_types \
    absolute_redirect port_in_redirect server_name_in_redirect msie_refresh early_hints add_trailer proxy_pass_trailers \
    limit_rate limit_rate_after proxy_limit_rate limit_req_status limit_conn_status limit_req_dry_run limit_conn_dry_run \
    ssl_conf_command ssl_stapling ssl_stapling_ ssl_session_ ssl_prefer_server_ciphers ssl_dhparam ssl_early_data \
    ssl_certificate_compression http2_max_concurrent_streams http3_max_concurrent_streams \
    proxy_next_upstream proxy_next_upstream_ grpc_next_upstream grpc_next_upstream_ proxy_ignore_client_abort \
    grpc_connect_timeout grpc_read_timeout grpc_send_timeout client_body_timeout client_header_timeout send_timeout \
    proxy_ssl_ciphers proxy_ssl_protocols grpc_ssl_ciphers grpc_ssl_protocols \
    userid userid_ opentelemetry opentelemetry_ http2 http3 http3_hq";

/// Lines that repeat a default of nginx. With another value, they can restrict requests.
const UNNEEDED_LINES: &str = "auth_basic off, auth_digest off, auth_request off, satisfy all, ssl_verify_client off, \
    proxy_ssl_verify off, grpc_ssl_verify off, proxy_pass_request_headers on, proxy_pass_request_body on, \
    autoindex off, ssi off, merge_slashes on, ignore_invalid_headers on";
/// Lines that only lift a restriction. Without them, it stays.
const HARMLESS_LINES: &str =
    "modsecurity off, underscores_in_headers on, ignore_invalid_headers off";

/// Some forms of these are converted before this table is asked.
#[rustfmt::skip] // a table
const REFUSED: [(&str, &str); 18] = [
    ("limit_req limit_req_zone", "use the annotation limit-rps or limit-rpm"),
    ("limit_conn limit_conn_zone", "use the annotation limit-connections"),
    ("auth_basic auth_basic_user_file auth_digest auth_digest_ auth_delay", "use the annotations auth-type and auth-secret"),
    ("auth_request satisfy", "use the annotations auth-url and satisfy"),
    ("set_real_ip_from real_ip_header real_ip_recursive", "use the keys enable-real-ip, proxy-real-ip-cidr and forwarded-for-header of the ConfigMap"),
    ("ssl_verify_client ssl_verify_depth ssl_client_certificate ssl_trusted_certificate ssl_crl ssl_ocsp ssl_ocsp_responder", "use the annotation auth-tls-secret"),
    ("ssl_protocols ssl_ciphers ssl_ecdh_curve", "use the keys ssl-protocols and ssl-ciphers of the ConfigMap"),
    ("proxy_ssl_certificate proxy_ssl_certificate_key proxy_ssl_crl proxy_ssl_trusted_certificate proxy_ssl_verify proxy_ssl_verify_depth \
      grpc_ssl_certificate grpc_ssl_certificate_key grpc_ssl_crl grpc_ssl_trusted_certificate grpc_ssl_verify grpc_ssl_verify_depth", "write a BackendTLSPolicy"),
    ("modsecurity modsecurity_rules modsecurity_rules_", "use the annotation enable-modsecurity, with the Helm value ingress.firewall"),
    ("root alias index try_files autoindex autoindex_ empty_gif disable_symlinks ssi ssi_ stub_status", "shards serve no files; use a backend"),
    ("fastcgi_ memcached_", "shards speak only HTTP and gRPC to backends; put a web server in front of the backend"),
    ("js_ lua_", "shards run no scripts; use an external processor"),
    ("limit_except valid_referers", "write an `if` with `return 403`"),
    ("secure_link secure_link_ geoip2 geoip2_", "use an authorizer with the annotation auth-url"),
    ("mirror mirror_request_body post_action", "write a route with the filter RequestMirror"),
    ("underscores_in_headers ignore_invalid_headers", "use the key enable-underscores-in-headers of the ConfigMap"),
    ("ssl_certificate ssl_certificate_key ssl_password_file ssl_reject_handshake listen server_name", "use spec.tls, and the annotation server-alias"),
    ("set_ proxy_method proxy_set_body proxy_pass_request_headers", "compute the value in the backend, or in an external processor"),
];

/// `words` are the name of a directive and its arguments.
pub(super) fn loss_of_line(words: &[&str]) -> Loss {
    let is_among = |lines: &str| {
        let mut lines = lines.split(", ");
        lines.any(|line| line.split(' ').eq(words.iter().copied()))
    };
    if is_among(UNNEEDED_LINES) {
        Loss::Unneeded
    } else if is_among(HARMLESS_LINES) {
        Loss::Harmless
    } else {
        loss_of(words[0])
    }
}

fn loss_of(name: &str) -> Loss {
    if is_listed(UNNEEDED, name) {
        Loss::Unneeded
    } else if is_listed(HARMLESS, name) {
        Loss::Harmless
    } else if name.contains("_by_lua") {
        Loss::Refused("shards do not run Lua")
    } else {
        let known = REFUSED.iter().find(|(names, _)| is_listed(names, name));
        known.map_or(Loss::Unlisted, |(_, instead)| Loss::Refused(instead))
    }
}

pub(super) fn is_listed(list: &str, name: &str) -> bool {
    list.split_whitespace()
        .any(|entry| entry == name || entry.ends_with('_') && name.starts_with(entry))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::snippet::{Block, Snippet, Variables};

    #[test]
    fn a_line_is_refused_only_if_its_value_can_restrict() {
        for (text, within, expected) in [
            (
                "auth_basic off; proxy_pass_request_headers on;",
                Block::PathLocation,
                Some(false),
            ),
            (
                "location /up { auth_request off; return 200; }",
                Block::Server,
                Some(false),
            ),
            (
                "location /a { auth_basic off; deny all; }",
                Block::PathLocation,
                Some(false),
            ),
            ("modsecurity off;", Block::PathLocation, Some(true)),
            ("underscores_in_headers on;", Block::Server, Some(true)),
            ("default_type text/plain;", Block::PathLocation, Some(true)),
            ("auth_basic staff;", Block::PathLocation, None),
            ("modsecurity on;", Block::PathLocation, None),
            ("underscores_in_headers off;", Block::Server, None),
            ("proxy_pass_request_headers off;", Block::PathLocation, None),
        ] {
            let snippet = Snippet::parse(text, within, &Variables::new(false));
            let served = snippet.ok().filter(|snippet| snippet.losses.is_empty());
            let has_omission = served.map(|snippet| snippet.omitted().is_some());
            assert_eq!(has_omission, expected, "{text}");
        }
    }

    #[test]
    fn no_directive_that_decides_about_access_counts_as_harmless() {
        let decisive = "allow deny internal limit_except limit_req limit_conn auth_basic auth_request satisfy \
            valid_referers secure_link secure_link_md5 ssl_verify_client ssl_reject_handshake ssl_protocols proxy_ssl_verify \
            proxy_pass_request_body proxy_pass_request_headers proxy_method proxy_set_body proxy_hide_header grpc_hide_header \
            client_max_body_size max_ranges merge_slashes underscores_in_headers ignore_invalid_headers set_real_ip_from \
            modsecurity modsecurity_rules_file access_by_lua_block js_content include mirror post_action fastcgi_pass \
            more_clear_input_headers geoip2 a_new_directive";
        for name in decisive.split_whitespace() {
            assert!(
                matches!(loss_of(name), Loss::Refused(_) | Loss::Unlisted),
                "{name}"
            );
        }
    }

    #[test]
    fn the_first_list_decides_between_a_name_and_the_start_of_names() {
        assert_eq!(loss_of("proxy_cache_bypass"), Loss::Unneeded);
        assert_eq!(loss_of("proxy_cache_valid"), Loss::Harmless);
        assert_eq!(loss_of("fastcgi_buffers"), Loss::Unneeded);
        assert!(matches!(loss_of("fastcgi_param"), Loss::Refused(_)));
    }
}
