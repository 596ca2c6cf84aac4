// Usage: Kestrel.dll IP:PORT CERTIFICATE KEY. Stores files with HTTP/2 and TLS, within Kestrel's default limits.
using System.Collections.Concurrent;
using System.IO;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPEndPoint.Parse(args[0]), listener =>
{
    listener.Protocols = HttpProtocols.Http2;
    listener.UseHttps(X509Certificate2.CreateFromPemFile(args[1], args[2]));
}));
WebApplication application = builder.Build();
ConcurrentDictionary<string, byte[]> files = new();

application.MapPut("/files/{name}", async (string name, HttpRequest request) =>
{
    using MemoryStream body = new();
    await request.Body.CopyToAsync(body);
    files[name] = body.ToArray();
    return Results.Created();
});
application.MapGet("/files/{name}", (string name) => Results.Bytes(files[name]));
application.MapPost("/length", (HttpRequest request) => $"{request.ContentLength}");
application.Run();
