using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.StaticFiles;
using Quorate.Doors.Http1;
using Quorate.Doors.Seeding;
using Quorate.S3.Door.Api.Handlers;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Seeding;

/// <summary>Reads the buckets of a seed file, and their folders of objects.</summary>
internal static class BucketSeed
{
    private const string Creation = "CreateBucketConfiguration";
    private const long MaxObjectBytes = 5L * 1024 * 1024 * 1024;

    private static readonly FileExtensionContentTypeProvider ContentTypes = new();

    public static void Read(SeedNode section, KeyspaceSeed seed) => seed.Each(section.List("buckets"), entry =>
    {
        string name = Buckets.IsValidName(entry.Name) ? entry.Name : throw entry.Error(Buckets.NameRules);
        string location = seed.Source.Region is not "us-east-1" and var region
            ? $"<{Creation}><LocationConstraint>{region}</LocationConstraint></{Creation}>"
            : "";
        SeedStep last = seed.Add(new(entry, "bucket", name)
        {
            IsEntry = true,
            Inspect = async link => SeedState.Of(await HeadAsync(link, $"/{name}").ConfigureAwait(false) is not null),
            Create = link => SendAsync(link, SeedLink.Request(HttpMethod.Put, $"/{name}", new StringContent(location))),
        });
        if (entry["versioning"] is { } versioning) { last = seed.Add(Versioning(versioning, last)); }
        last = new BucketSettingSeed(seed, entry).AddAfter(last);
        if (entry["objects"] is not { } folder) { return; }
        IEnumerable<(string Key, FileInfo File)> files = FilesIn(folder, new(folder.FullPath), "");
        foreach ((_, FileInfo file) in files) { Open(folder, file).Dispose(); }
        seed.AddData(last, files.Select(one => Upload(folder, name, one.Key, one.File)));
    });

    private static SeedStep Versioning(SeedNode value, SeedStep bucket)
    {
        (string path, string wanted) = ($"/{bucket.Name}?versioning", value.Flag ? "Enabled" : "Suspended");
        return new(value, "versioning setting", $"of {bucket.Name}")
        {
            Needs = [bucket],
            Settings = wanted,
            Inspect = async link =>
            {
                SeedReply reply = await SendAsync(link, SeedLink.Request(HttpMethod.Get, path)).ConfigureAwait(false);
                string? status = reply.Element("Status");

                // After a suspension, a write destroys the object's version from before the versioning.
                return status is null && !value.Flag
                    ? SeedState.Same
                    : SeedState.Same.Compare("it", status, wanted, mayDelete: !value.Flag);
            },
            Create = link => value.Flag ? SetAsync(link) : Task.CompletedTask,
            Update = SetAsync,
        };

        Task SetAsync(SeedLink link) => SendAsync(link, SeedLink.Request(
            HttpMethod.Put, path,
            new StringContent($"<VersioningConfiguration><Status>{wanted}</Status></VersioningConfiguration>")));
    }

    private static SeedStep Upload(SeedNode at, string bucket, string key, FileInfo file)
    {
        string path = PercentEncoding.Encode($"/{bucket}/{key}", keepsSlash: true);
        return new(at, "object", key)
        {
            Scope = bucket,
            Inspect = async link => await HeadAsync(link, path).ConfigureAwait(false) is { } found
                ? SeedState.OfValue(found.Length == file.Length && found.ETag == ETagOf(at, file))
                : SeedState.Missing,
            Create = link =>
            {
                string type = ContentTypes.TryGetContentType(key, out string? known) ? known : "binary/octet-stream";
                var content = new StreamContent(Open(at, file)) { Headers = { ContentType = new(type) } };
                HttpRequestMessage request = SeedLink.Request(HttpMethod.Put, path, content);
                request.Headers.Add("If-None-Match", "*");

                // Otherwise a refusal would end the connection during the upload, and its reason would be lost.
                request.Headers.ExpectContinue = file.Length > 32 * 1024;
                return SendAsync(link, request);
            },
        };
    }

    private static string ETagOf(SeedNode at, FileInfo file)
    {
        using Stream content = Open(at, file);
        return $"\"{Convert.ToHexStringLower(CryptographicOperations.HashData(HashAlgorithmName.MD5, content))}\"";
    }

    // It follows links. A cycle of links ends with an error, at the latest when the keys become too long.
    private static IEnumerable<(string Key, FileInfo File)> FilesIn(SeedNode at, DirectoryInfo folder, string prefix)
    {
        if (!folder.Exists) { throw at.Error($"{folder.FullName} is not a folder"); }
        foreach (FileSystemInfo entry in Guard(at, folder.EnumerateFileSystemInfos))
        {
            // Tools leave these in a folder. Kubernetes keeps a second copy of a volume's files under "..data".
            if (entry.Name is ".DS_Store" or "Thumbs.db" or "desktop.ini" or ".git" or ".gitkeep" or ['.', '.', ..])
            {
                continue;
            }

            string key = prefix + entry.Name;
            if (Encoding.UTF8.GetByteCount(key) > IndexLimits.KeyBytes)
            {
                throw at.Error($"the key of {entry.FullName} exceeds {IndexLimits.KeyBytes} bytes");
            }

            IEnumerable<(string, FileInfo)> files = entry is DirectoryInfo inner
                ? FilesIn(at, inner, $"{key}/")
                : [(key, (FileInfo)(Guard(at, () => entry.ResolveLinkTarget(returnFinalTarget: true)) ?? entry))];
            foreach ((string, FileInfo) file in files) { yield return file; }
        }
    }

    // A pipe has no length either, and opening it would wait for a writer.
    private static Stream Open(SeedNode at, FileInfo file) => Guard(at, () => file.Length switch
    {
        0 => Stream.Null,
        <= MaxObjectBytes => file.OpenRead(),
        _ => throw at.Error($"{file.FullName} exceeds 5 GiB; upload it with an S3 client"),
    });

    private static T Guard<T>(SeedNode at, Func<T> read)
    {
        try { return read(); }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException) { throw at.Error(e.Message); }
    }

    private static async Task<SeedReply?> HeadAsync(SeedLink link, string path)
    {
        SeedReply reply = await link.SendAsync(SeedLink.Request(HttpMethod.Head, path)).ConfigureAwait(false);
        return reply.Status == 404 ? null : reply.Check();
    }

    private static async Task<SeedReply> SendAsync(SeedLink link, HttpRequestMessage request) =>
        (await link.SendAsync(request).ConfigureAwait(false)).Check();
}
