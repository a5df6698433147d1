using Quorate.Doors.Host;
using Quorate.Replication;

namespace Quorate.Settings;

/// <summary>A listener with a fixed consistency level, for clients that cannot request one.</summary>
/// <param name="Level">The level of its reads.</param>
/// <param name="Url">Where clients connect.</param>
internal sealed record ReadListen(ReadLevel Level, ServerUrl Url)
{
    /// <inheritdoc/>
    public override string ToString() => $"{ReadLevelText.Of(Level)}={Url}";
}
