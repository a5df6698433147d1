using Quorate.Core;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Simulation;

/// <summary>Counts the references in one state of an index, and compares them with the stored counts.</summary>
internal static class ReferenceCounts
{
    /// <summary>Describes content whose count is wrong or that is missing, or returns null.</summary>
    public static string? FindProblem(IStoreReader index)
    {
        foreach ((ContentRef content, int references) in References(index).CountBy(static content => content))
        {
            if (content.Kind == ContentKind.Chunks && BodyQueries.Find(index, content.Id) is null)
            {
                return $"the index refers to body {content.Id}, which it has released";
            }

            long stored = BodyQueries.Use(index, content).References;
            if (stored != references) { return $"{content} has {references} references, but a count of {stored}"; }
        }

        return null;
    }

    /// <summary>Returns a listed body without a reference, or null.</summary>
    public static StoredBody? FindUnused(IStoreReader index)
    {
        HashSet<ContentRef> used = [.. References(index)];
        return BodyQueries.Bodies(index).Find(body => !used.Contains(new(ContentKind.Chunks, body.Id)));
    }

    private static IEnumerable<ContentRef> References(IStoreReader index)
    {
        List<ContentRef> direct = [];
        foreach (Bucket bucket in BucketQueries.All(index))
        {
            direct.AddRange(Listings.Versions(index, bucket, new()).Entries.Select(static one => one.Version.Content));
            direct.AddRange(
                Listings.Uploads(index, bucket, new()).Entries.Select(one => ObjectQueries.ContentOf(bucket, one.Id)));
        }

        IEnumerable<ContentRef> ofParts = direct.Where(static content => content.Kind == ContentKind.Parts).Distinct()
            .SelectMany(parts => ObjectQueries.PartsOf(index, parts, after: 0, IndexLimits.Parts))
            .Select(static part => part.Content);
        return direct.Concat(ofParts).Where(static content => content.Kind is ContentKind.Chunks or ContentKind.Parts);
    }
}
