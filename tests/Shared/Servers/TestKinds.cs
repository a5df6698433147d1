using System.Collections.Immutable;
using Quorate.Doors;
using Quorate.Doors.Host;
using Quorate.Doors.Kinds;
using Quorate.StateMachines;

namespace Quorate.Fixtures;

/// <summary>The kinds of a server, and a tiny one that shared code has never heard of.</summary>
internal static class TestKinds
{
    public static DoorKinds Doors { get; } = new([.. DoorTable.Kinds.All, new Tiny()]);

    public static Catalog Catalog => Doors.Catalog;

    private sealed class Tiny : DoorKind
    {
        public override MachineKind Machine => TinyMachine.Kind;

        public override string Title => "Tiny";

        public override ImmutableArray<UrlScheme> Schemes => [];

        public override IFrontDoor Open(DoorContext context) => throw new NotSupportedException();

        public override string Example(int port) => throw new NotSupportedException();

        public override string SecureExample(Uri url) => Example(url.Port);
    }
}
