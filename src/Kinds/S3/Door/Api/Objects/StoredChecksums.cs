using Quorate.Doors.Http1;
using Quorate.S3.Door.Api.Xml;
using Quorate.S3.Machine.Index;
using Algorithm = Quorate.S3.Door.Checksums.ChecksumMethod;
using Checksum = Quorate.S3.Door.Checksums.Checksum;

namespace Quorate.S3.Door.Api.Objects;

/// <summary>Translates between the checksums of the index and their headers and elements.</summary>
internal static class StoredChecksums
{
    /// <summary>The header that chooses an algorithm for an upload or a copy.</summary>
    public const string AlgorithmHeader = "x-amz-checksum-algorithm";

    /// <summary>The header that says how the checksums of parts are combined.</summary>
    public const string TypeHeader = "x-amz-checksum-type";

    /// <summary>The algorithm of an object whose upload names none.</summary>
    public static Algorithm Default => Algorithm.Crc64Nvme;

    /// <summary>Returns the implementation of an algorithm, or null for none.</summary>
    public static Algorithm? Implementation(this ChecksumAlgorithm stored) => Algorithm.Find((int)stored);

    /// <summary>Returns the name of an algorithm as errors spell it.</summary>
    public static string LowerName(this ChecksumAlgorithm stored) =>
        stored.Implementation()?.Name.ToLowerInvariant() ?? "null";

    /// <summary>Returns the protocol's name of a checksum type.</summary>
    public static string TypeName(bool isFullObject) => isFullObject ? "FULL_OBJECT" : "COMPOSITE";

    /// <summary>Returns the type of an object's checksum, or null if there is no checksum.</summary>
    public static string? TypeOf(ObjectChecksum checksum) => checksum.IsNone ? null : TypeName(!checksum.IsComposite);

    /// <summary>Returns the algorithm that a request chooses, or null.</summary>
    public static ChecksumAlgorithm? Chosen(ApiCall call)
    {
        if (call.Request.Header(AlgorithmHeader) is not { } name) { return null; }
        Algorithm algorithm = Algorithm.Find(name) ?? throw ApiErrors.InvalidRequest(
            "Checksum algorithm provided is unsupported. Please try again with any of the valid types: "
            + "[CRC32, CRC32C, CRC64NVME, SHA1, SHA256]");
        RequireStorable(call, algorithm);
        return (ChecksumAlgorithm)algorithm.Id;
    }

    /// <summary>Throws if a member could not read a command with a checksum of this algorithm.</summary>
    public static void RequireStorable(ApiCall call, Algorithm? algorithm)
    {
        if (algorithm?.Id > Algorithm.Sha256.Id) { call.RequireUpgrade($"the checksum {algorithm.Name}"); }
    }

    /// <summary>Returns a checksum in the form of the index.</summary>
    public static ObjectChecksum Of(Checksum? checksum) => checksum is null
        ? default
        : new((ChecksumAlgorithm)checksum.Algorithm.Id, Convert.ToBase64String(checksum.Value));

    /// <summary>Adds the ETag and the checksum to a body.</summary>
    public static NewBody WithDigests(this NewBody body, byte[] md5, Checksum? checksum) =>
        body with { ETag = Convert.ToHexStringLower(md5), Checksum = Of(checksum) };

    /// <summary>Returns the first checksum for which a client has given a value.</summary>
    public static ObjectChecksum Given(ApiCall call, Func<Algorithm, string?> valueOf)
    {
        foreach (Algorithm algorithm in Algorithm.All)
        {
            if (valueOf(algorithm) is not [_, ..] value) { continue; }
            RequireStorable(call, algorithm);
            return new((ChecksumAlgorithm)algorithm.Id, value);
        }

        return default;
    }

    /// <summary>Adds the element of a checksum, if there is one.</summary>
    public static XmlOutput AddChecksum(this XmlOutput xml, ObjectChecksum checksum) =>
        checksum.Algorithm.Implementation() is { } algorithm ? xml.Add(algorithm.Element, checksum.Value) : xml;

    /// <summary>Adds the headers of a checksum, if there is one.</summary>
    public static void Write(HttpResponse response, ObjectChecksum checksum, string? type)
    {
        if (checksum.Algorithm.Implementation() is not { } algorithm) { return; }
        response.Header(algorithm.Header, checksum.Value);
        if (type is not null) { response.Header(TypeHeader, type); }
    }
}
