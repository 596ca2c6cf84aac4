#!/bin/sh
# Usage: nginx.sh IP:PORT FOLDER. Stores files with h2c, and ends each connection after 10 requests.
set -eu
mkdir "$2/files"
cat > "$2/nginx.conf" <<END
master_process off; daemon off; pid $2/pid; error_log stderr warn;
events {}
http {
  access_log off; keepalive_requests 10; client_max_body_size 0;
  client_body_temp_path $2/t; proxy_temp_path $2/t; fastcgi_temp_path $2/t; uwsgi_temp_path $2/t; scgi_temp_path $2/t;
  server {
    listen $1 http2;
    location /files/ { root $2; dav_methods PUT; }
    location = /length { return 200 "\$http_content_length"; }
  }
}
END
exec /usr/sbin/nginx -e stderr -c "$2/nginx.conf"
