using Quorate.Doors.Kinds;
using Quorate.StateMachines;

namespace Quorate.Fixtures;

/// <summary>The kinds that the shared fixtures know in this project.</summary>
internal static class TestKinds
{
    public static DoorKinds Doors { get; } = new();

    public static Catalog Catalog => Doors.Catalog;
}
