using Quorate.Doors;
using Quorate.Doors.Aws;
using Quorate.Doors.Kinds;

namespace Quorate.Settings;

/// <summary>A port for one keyspace: <c>NAME=URL</c>.</summary>
/// <param name="Keyspace">Its name; the keyspace need not exist yet.</param>
/// <param name="Url">Where its clients connect; the scheme says by which protocol.</param>
internal sealed record KeyspaceListen(string Keyspace, ServerUrl Url)
{
    /// <summary>True if the keyspace is to be made when there is none of that name. Default: false, an operator makes it.</summary>
    public bool IsMade { get; init; }

    /// <summary>True if the seed creates the keyspace instead, because it declares several shards.</summary>
    public bool IsLeftToSeed { get; init; }

    /// <summary>The kind of the keyspace if the port creates it, and otherwise null.</summary>
    public DoorKind? MadeKind => IsMade && !IsLeftToSeed
        ? DoorTable.Kinds.Find(Url.Scheme) ?? DoorTable.Kinds.All.First(kind => kind.Name == Keyspace)
        : null;

    /// <summary>True if it shares its port with the other listeners that have the same URL.</summary>
    public bool IsShared => Url.Scheme == AwsDoor.Scheme;

    /// <summary>True if the other one is for the same keyspace, and speaks the same.</summary>
    public bool IsLike(KeyspaceListen other) => other.Keyspace == Keyspace && other.Url.SchemeName == Url.SchemeName;

    /// <summary>The setting that a listener came from.</summary>
    public SettingKey Key => IsMade && IsShared ? SettingKeys.AwsListen
        : IsMade && Url.Scheme == DoorTable.RegistryScheme ? SettingKeys.SchemaRegistryListen
        : IsMade && SettingKeys.KindListens.TryGetValue(Keyspace, out SettingKey? key) ? key
        : SettingKeys.KeyspaceListen;

    /// <inheritdoc/>
    public override string ToString() => $"{Keyspace}={Url}";
}
