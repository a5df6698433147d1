using System.Collections.Frozen;
using System.IO.Compression;
using System.Reflection;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Http;
using Quorate.Doors.Dashboard;

namespace Quorate.Admin.Dashboard;

/// <summary>The files of the pages, out of this assembly.</summary>
internal static class WebFiles
{
    private const string Prefix = "wwwroot/";

    /// <summary>By path: <c>/app.js</c>.</summary>
    public static FrozenDictionary<string, WebFile> All { get; } = Read();

    // Modules name others that the browser would else learn of one after another, each a round trip later. Nothing is drawn before the styles are there, so they come first.
    private static string Needed { get; } = string.Join(", ", All.Keys.Where(static path => path.EndsWith(".css", StringComparison.Ordinal)).Select(static path => $"<{path[1..]}>; rel=preload; as=style")
        .Concat(All.Values.Where(static file => file.IsModule).Select(static file => $"<{file.Path[1..]}>; rel=modulepreload").Order(StringComparer.Ordinal)));

    /// <summary>Answers with a file; without it, if the browser has it already.</summary>
    /// <param name="file">The file.</param>
    /// <param name="context">Who asks, and gets the headers that files have.</param>
    public static DashboardAnswer Answer(WebFile file, HttpContext context)
    {
        IHeaderDictionary headers = context.Response.Headers;
        headers.CacheControl = "no-cache"; // Keep it, and ask whether it is still the same.
        headers.ETag = file.Tag;
        headers.Vary = "Accept-Encoding";
        if (context.Request.Headers.IfNoneMatch.ToString().Contains(file.Tag, StringComparison.Ordinal)) { return new(StatusCodes.Status304NotModified, file.ContentType, default); }
        if (file.Path == "/index.html") { headers.Link = Needed; }
        bool isCompressed = context.Request.Headers.AcceptEncoding.ToString().Contains("gzip", StringComparison.OrdinalIgnoreCase);
        if (isCompressed) { headers.ContentEncoding = "gzip"; }
        return new(StatusCodes.Status200OK, file.ContentType, isCompressed ? file.Compressed : file.Bytes);
    }

    private static FrozenDictionary<string, WebFile> Read()
    {
        Assembly assembly = typeof(WebFiles).Assembly;
        WebFile[] files = assembly.GetManifestResourceNames().Where(static name => name.StartsWith(Prefix, StringComparison.Ordinal)).Select(name =>
        {
            using Stream stream = assembly.GetManifestResourceStream(name)!;
            byte[] bytes = new byte[stream.Length];
            stream.ReadExactly(bytes);
            return new WebFile("/" + name[Prefix.Length..], bytes);
        }).ToArray();
        return files.Append(ListKindPages(files)).ToFrozenDictionary(static file => file.Path, StringComparer.Ordinal);
    }

    // The module by which pages.js finds the pages that kinds supply.
    private static WebFile ListKindPages(WebFile[] files)
    {
        string[] paths =
        [
            .. files.Select(static file => file.Path)
                .Where(static path => path.StartsWith("/kinds/", StringComparison.Ordinal))
                .Order(StringComparer.Ordinal),
        ];
        string imports = string.Concat(paths.Select(static (path, i) => $"import {{ page as p{i} }} from \".{path}\";\n"));
        string pages = string.Join(", ", paths.Select(static (_, i) => $"p{i}"));
        return new("/kinds.js", Encoding.UTF8.GetBytes($"{imports}export const kindPages = [{pages}];\n"));
    }
}

/// <summary>One file of the pages.</summary>
/// <param name="path">As browsers ask for it, with a slash before it.</param>
/// <param name="bytes">What is in it.</param>
internal sealed class WebFile(string path, byte[] bytes)
{
    private readonly Lazy<byte[]> _compressed = new(() => Compress(bytes));

    /// <summary>As browsers ask for it, with a slash before it.</summary>
    public string Path => path;

    /// <summary>What is in it.</summary>
    public byte[] Bytes => bytes;

    /// <summary>The same as gzip.</summary>
    public byte[] Compressed => _compressed.Value;

    /// <summary>Changes with what is in it. Weak, since both encodings have it.</summary>
    public string Tag { get; } = $"W/\"{Convert.ToHexStringLower(SHA256.HashData(bytes).AsSpan(0, 8))}\"";

    /// <summary>Imported by others, or the first of them.</summary>
    public bool IsModule => path.EndsWith(".js", StringComparison.Ordinal) && !path.EndsWith("/uplot.js", StringComparison.Ordinal);

    /// <summary>What it is, to browsers.</summary>
    public string ContentType => System.IO.Path.GetExtension(path) switch
    {
        ".html" => "text/html; charset=utf-8",
        ".js" => "text/javascript; charset=utf-8",
        ".css" => "text/css; charset=utf-8",
        ".svg" => "image/svg+xml",
        ".json" => "application/json",
        _ => "text/plain; charset=utf-8",
    };

    private static byte[] Compress(byte[] bytes)
    {
        using var output = new MemoryStream();
        using (var gzip = new GZipStream(output, CompressionLevel.Optimal)) { gzip.Write(bytes); }
        return output.ToArray();
    }
}
