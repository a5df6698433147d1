using System.Collections.Immutable;
using Quorate.Doors;
using Quorate.Doors.Aws;
using Quorate.Doors.Host;
using Quorate.Doors.Kinds;
using Quorate.Replication;
using Quorate.StateMachines.Cluster;

namespace Quorate.Settings;

/// <summary>Parses the settings that hold addresses, alone or as <c>NAME=ADDRESS</c>.</summary>
/// <param name="values">Has the texts, and receives the effective values.</param>
/// <param name="problems">Receives the errors.</param>
internal sealed class AddressReader(SettingReader values, List<string> problems)
{
    private const string Bounded = "bounded=";

    /// <summary>Warnings about addresses that may not mean what the user expects.</summary>
    public List<string> Warnings { get; } = [];

    /// <summary>Returns a form that completes an address with the scheme and port of the first listener.</summary>
    public static AddressForm Like(IEnumerable<ServerUrl> listeners) => listeners.FirstOrDefault() is { } url
        ? new(url.Scheme) { DefaultPort = url.Port, PrefersTls = url.IsTls }
        : AddressForm.Client;

    /// <summary>Reads a list of addresses.</summary>
    public ImmutableArray<ServerUrl> Urls(SettingKey key, AddressForm form, params ImmutableArray<ServerUrl> otherwise)
    {
        bool isGiven = values.Find(key) is { } raw && (raw.Value.Length > 0 || !otherwise.IsEmpty);
        ImmutableArray<ServerUrl> urls = isGiven ? Entries(key, (one, text) => Url(one, text, form)) : otherwise;
        values.Values[key.Flag] = string.Join(',', urls);
        return urls;
    }

    /// <summary>Reads <c>--initial-cluster</c>. The result is empty if any entry is wrong.</summary>
    public ImmutableArray<NamedUrl> Members(AddressForm form) => Entries(SettingKeys.InitialCluster, (raw, text) =>
    {
        if (text.Split('=', 2, StringSplitOptions.TrimEntries) is not [var name, var address])
        {
            return Refuse<NamedUrl>(raw, text, "which is not NAME=ADDRESS. An example is a=http://host1:2380.");
        }

        return Url(raw, address, form) is { } url ? new NamedUrl(name, url) : null;
    });

    /// <summary>Reads <c>--read-listen</c>.</summary>
    public ImmutableArray<ReadListen> ReadListens(AddressForm form) => Entries(SettingKeys.ReadListen, (raw, text) =>
    {
        int equals = text.IndexOf('=', text.StartsWith(Bounded, StringComparison.Ordinal) ? Bounded.Length : 0);
        if (equals <= 0)
        {
            return Refuse<ReadListen>(
                raw, text, "which is not LEVEL=ADDRESS. An example is bounded=500ms=localhost:12379.");
        }

        if (LevelOf(text[..equals]) is not { } level)
        {
            return Refuse<ReadListen>(raw, text, $"whose consistency level is not valid. Use {ReadLevelText.Forms}.");
        }

        return Url(raw, text[(equals + 1)..], form) is { } url ? new ReadListen(level, url) : null;
    });

    /// <summary>Reads the flag of each kind, and then <c>--keyspace-listen</c>.</summary>
    public ImmutableArray<KeyspaceListen> KeyspaceListens() =>
    [
        .. DoorTable.Kinds.All.Select(KindListen).Append(RegistryListen()).OfType<KeyspaceListen>(),
        .. Listener(SettingKeys.AwsListen, AwsDoor.Scheme) is { } shared ? AwsPorts.ListensAt(shared) : [],
        .. Entries(SettingKeys.KeyspaceListen, (raw, text) => OfKeyspace(raw, text, name =>
            DoorTable.Kinds.All.FirstOrDefault(kind => kind.Name == name) is { } kind ? new(kind.Schemes[0]) : null)),
    ];

    /// <summary>Reads <c>--keyspace-advertise</c>. Each entry belongs to the next listener of its keyspace.</summary>
    public ImmutableArray<KeyspaceListen> KeyspaceAdvertises(ImmutableArray<KeyspaceListen> listens)
    {
        List<KeyspaceListen> unmatched = [.. listens];
        return Entries(SettingKeys.KeyspaceAdvertise, (raw, text) =>
        {
            if (OfKeyspace(raw, text, FormOf) is not { } advertised) { return null; }
            if (unmatched.Find(advertised.IsLike) is not { } listen)
            {
                return Refuse<KeyspaceListen>(
                    raw, text, $"which matches no listener of the keyspace {advertised.Keyspace}. "
                    + "Add a listener with the same scheme with --keyspace-listen, or remove this entry.");
            }

            unmatched.Remove(listen);
            return advertised;
        });

        // The schema registry advertises no address.
        AddressForm FormOf(string name) => Like(
            unmatched.Where(l => l.Keyspace == name && l.Url.Scheme != DoorTable.RegistryScheme).Select(l => l.Url));
    }

    // The header quorate-read has the same levels, but its grammar is part of the protocol and has fewer durations.
    private static ReadLevel? LevelOf(string text)
    {
        if (ReadLevelText.TryParse(text, out ReadLevel level)) { return level; }
        return text.StartsWith(Bounded, StringComparison.Ordinal)
            && DurationText.TryParse(text[Bounded.Length..], out TimeSpan age) && age.TotalMilliseconds >= 1
            ? ReadLevel.Bounded(age)
            : null;
    }

    private KeyspaceListen? KindListen(DoorKind kind) =>
        Listener(SettingKeys.KindListens[kind.Name], kind.Schemes[0]) is { } url
            ? new(kind.Name, url) { IsMade = true }
            : null;

    private KeyspaceListen? RegistryListen() =>
        Listener(SettingKeys.SchemaRegistryListen, DoorTable.RegistryScheme) is { } url
            ? new(DoorTable.RegistryKeyspace, url) { IsMade = true }
            : null;

    private ServerUrl? Listener(SettingKey key, UrlScheme scheme)
    {
        ServerUrl? url = values.Find(key) is { } raw ? Url(raw, raw.Value, new(scheme)) : null;
        values.Values[key.Flag] = url?.Text ?? "";
        return url;
    }

    // formOf returns the form of an address without a scheme, or null if the keyspace's protocol is not known.
    private KeyspaceListen? OfKeyspace(RawSetting raw, string text, Func<string, AddressForm?> formOf)
    {
        if (text.Split('=', 2) is not [{ Length: > 0 } name, var address])
        {
            return Refuse<KeyspaceListen>(
                raw, text, "which is not KEYSPACE=URL. An example is team-a=http://localhost:12379.");
        }

        if (!KeyspaceRules.IsName(name))
        {
            return Refuse<KeyspaceListen>(
                raw, text, $"whose keyspace name is not valid. Use 1 to {KeyspaceRules.MaxNameLength} of the "
                + "characters a-z, 0-9, '.', '-' and '_', and start with a letter or a digit.");
        }

        bool hasScheme = address.Contains("://", StringComparison.Ordinal);
        if ((hasScheme ? new AddressForm([.. DoorTable.Schemes]) : formOf(name)) is not { } form)
        {
            return Refuse<KeyspaceListen>(
                raw, text, $"which names no protocol. Start the address with {UrlScheme.Names(DoorTable.Schemes)}.");
        }

        return Url(raw, address, form) is { } url ? new(name, url) : null;
    }

    // The result is empty if an entry is wrong, so that the other entries cause no misleading errors.
    private ImmutableArray<T> Entries<T>(SettingKey key, Func<RawSetting, string, T?> parse)
        where T : class
    {
        T?[] parsed = values.Find(key) is { } raw ? [.. AddressText.Split(raw.Value).Select(t => parse(raw, t))] : [];
        ImmutableArray<T> entries = Array.Exists(parsed, static entry => entry is null) ? [] : [.. parsed.OfType<T>()];
        values.Values[key.Flag] = string.Join(',', entries);
        return entries;
    }

    private ServerUrl? Url(RawSetting raw, string text, AddressForm form)
    {
        form = form with { AllowsPortZero = true };
        if (!AddressText.TryParse(raw.WrittenAs, text, form, out ServerUrl? url, out string? problem))
        {
            Report(raw, problem);
            return null;
        }

        // In Go programs this form means all interfaces.
        if (url.Host == AddressText.DefaultHost && text.Split("://")[^1].StartsWith(':')
            && raw.Key.Flag.Contains("listen", StringComparison.Ordinal))
        {
            Warnings.Add(
                $"{raw.WrittenAs} has '{text}', which names no host, so the server listens on {url.Host} only. "
                + $"To accept connections from other machines, use {url.At("0.0.0.0", url.Port)}.");
        }

        return url;
    }

    private T? Refuse<T>(RawSetting raw, string text, string reason)
        where T : class
    {
        Report(raw, $"{raw.WrittenAs} has '{text}', {reason}");
        return null;
    }

    // A password may contain a comma, so only the whole value shows whether an entry is part of one.
    private void Report(RawSetting raw, string problem)
    {
        problem = AddressText.SecretProblem(raw.WrittenAs, raw.Value) ?? problem;
        if (!problems.Contains(problem)) { problems.Add(problem); }
    }
}

/// <summary>An entry of <c>--initial-cluster</c>.</summary>
internal sealed record NamedUrl(string Name, ServerUrl Url)
{
    /// <inheritdoc/>
    public override string ToString() => $"{Name}={Url}";
}
