using Quorate.Kafka.Machine.Registry;

namespace Quorate.Kafka.Door.Registry;

/// <summary>The calls that return lists. They leave out the subjects that the user may not describe.</summary>
internal static class SchemaLists
{
    private const int MaxBytes = 16 * 1024 * 1024;
    private const int ItemBytes = 16;

    public static ValueTask TypesAsync(RegistryCall call) => NamesAsync(call, StoredSchema.Types);

    public static ValueTask SubjectsAsync(RegistryCall call) => NamesAsync(
        call,
        LastOfEach(WithPrefix(call)).Select(static one => one.Subject).Where(subject =>
            !call.Flag("deletedOnly") || SchemaQueries.Versions(call.View, subject).All(static one => one.IsDeleted)));

    public static ValueTask SchemasAsync(RegistryCall call) => ReplyAsync(
        call, call.Flag("latestOnly") ? LastOfEach(WithPrefix(call)) : WithPrefix(call),
        one => one.Subject.Length + SchemaQueries.SizeOf(call.View, one.Id),
        one => SchemaReads.Write(call.Json, SchemaReads.Find(call, one.Id), one));

    public static ValueTask VersionsAsync(RegistryCall call) =>
        NumbersAsync(call, SchemaReads.VersionsOf(call).Select(static one => one.Number));

    public static ValueTask ReferrersAsync(RegistryCall call) => NumbersAsync(
        call,
        SchemaQueries.Referrers(call.View, SchemaReads.VersionOf(call))
            .Where(id => SchemaQueries.Uses(call.View, id).Any(call.Selects)));

    public static ValueTask SubjectsOfIdAsync(RegistryCall call) =>
        NamesAsync(call, LastOfEach(UsesOfId(call)).Select(static one => one.Subject));

    public static ValueTask VersionsOfIdAsync(RegistryCall call) =>
        ReplyAsync(call, UsesOfId(call), static one => one.Subject.Length, one =>
        {
            call.Json.WriteStartObject();
            call.Json.WriteString("subject", one.Subject);
            call.Json.WriteNumber("version", one.Number);
            call.Json.WriteEndObject();
        });

    private static IEnumerable<SubjectVersion> UsesOfId(RegistryCall call)
    {
        int id = SchemaReads.IdOf(call);
        _ = SchemaReads.Find(call, id);
        return Visible(call, SchemaQueries.Uses(call.View, id));
    }

    // The prefix may name all contexts, or the default one.
    private static IEnumerable<SubjectVersion> WithPrefix(RegistryCall call)
    {
        string prefix = call.Head.Query("subjectPrefix") ?? "";
        prefix = prefix is [':', '*' or '.', ':', .. var rest] ? rest : prefix;
        return Visible(call, SchemaQueries.AllVersions(call.View, prefix));
    }

    private static IEnumerable<SubjectVersion> Visible(RegistryCall call, IEnumerable<SubjectVersion> versions) =>
        versions.Where(one => call.Selects(one) && call.May(one.Subject));

    private static IEnumerable<SubjectVersion> LastOfEach(IEnumerable<SubjectVersion> versions)
    {
        SubjectVersion? last = null;
        foreach (SubjectVersion version in versions)
        {
            if (last is not null && last.Subject != version.Subject) { yield return last; }
            last = version;
        }

        if (last is not null) { yield return last; }
    }

    private static ValueTask NamesAsync(RegistryCall call, IEnumerable<string> names) =>
        ReplyAsync(call, names, static name => name.Length, name => call.Json.WriteStringValue(name));

    private static ValueTask NumbersAsync(RegistryCall call, IEnumerable<int> numbers) =>
        ReplyAsync(call, numbers, static _ => 0, number => call.Json.WriteNumberValue(number));

    // Reads the list twice, so that it waits for the memory before it holds any.
    private static async ValueTask ReplyAsync<T>(
        RegistryCall call, IEnumerable<T> all, Func<T, long> sizeOf, Action<T> write)
    {
        int limit = RequestFields.NumberOf(call.Head.Query("limit")) is > 0 and var given ? given : int.MaxValue;
        IEnumerable<T> page = all.Skip(RequestFields.NumberOf(call.Head.Query("offset")) ?? 0).Take(limit);
        long bytes = await call.ComputeAsync(() => page.Aggregate(0L, (sum, one) => sum <= MaxBytes
            ? sum + ItemBytes + sizeOf(one)
            : throw new RegistryException(
                RegistryError.NotPermitted, "The list exceeds 16 MiB. Read it in parts, with offset and limit.")))
            .ConfigureAwait(false);
        await call.ReserveAsync(call.Session.Memory.Replies, 2 * bytes).ConfigureAwait(false);
        await call.ComputeAsync(() =>
        {
            call.Json.WriteStartArray();
            foreach (T one in page) { write(one); }
            call.Json.WriteEndArray();
            return true;
        }).ConfigureAwait(false);
    }
}
