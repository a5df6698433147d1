namespace Quorate.Doors.Seeding;

/// <summary>The tags of an AWS resource whose API adds tags and leaves the others.</summary>
internal static class SeedTags
{
    private const int MaxTags = 50;

    /// <summary>Adds the step for an entry's field <c>tags</c>, if it has any.</summary>
    /// <param name="seed">Gets the step.</param>
    /// <param name="owner">The resource.</param>
    /// <param name="read">Returns the resource's tags.</param>
    /// <param name="write">Adds tags to it.</param>
    public static void Add(
        KeyspaceSeed seed, SeedStep owner, Func<SeedLink, Task<IEnumerable<(string Key, string Value)>>> read,
        Func<SeedLink, (string Key, string Value)[], Task> write)
    {
        if (owner.At["tags"] is not { Fields: [_, ..] } at) { return; }
        (string Key, string Value)[] tags = [.. at.Fields.Select(static one => (one.Name, one.Value.Text))];
        if (tags.Length > MaxTags || tags.Any(static one => one.Key.Length is 0 or > 128 || one.Value.Length > 256))
        {
            throw at.Error($"there can be {MaxTags} tags, with keys of 1 to 128 and values of at most 256 characters");
        }

        seed.Add(new(at, "tags", $"of {owner.Type} {owner.Name}")
        {
            Needs = [owner],
            Settings = at.ToText(),
            Inspect = async link =>
            {
                Dictionary<string, string> actual = (await read(link).ConfigureAwait(false)).ToDictionary();
                return tags.Aggregate(SeedState.Same, (sum, one) =>
                    sum.Compare(one.Key, actual.GetValueOrDefault(one.Key, "unset"), one.Value));
            },
            Create = link => write(link, tags),
            Update = link => write(link, tags),
        });
    }
}
