using System.Security.Cryptography;
using System.Text;
using Quorate.Admin;
using Quorate.Doors.Host;
using Quorate.Rpc;
using Quorate.Seeding;
using Quorate.Settings;

namespace Quorate.Host;

/// <summary>Connects <see cref="ResetAdmin"/> to a server's settings and its seed.</summary>
internal static class MemberReset
{
    /// <summary>Lets the member serve resets. Returns null unless its settings allow them.</summary>
    public static ResetAdmin? Enable(
        ServerSettings settings, DoorHost doors, MemberSeed? seed, ServerSurroundings surroundings)
    {
        ResetAdmin resets = AdminService.Of(doors.Doors.OfType<RpcServer>().First().ServiceOf(null)!).Resets;
        if (!settings.AllowReset)
        {
            resets.Configure(target: null);
            return null;
        }

        bool startsLocked = settings.InitialRootPasswordFile.Length > 0;
        ulong id = seed is null ? Convert.ToUInt64(startsLocked) : IdOf(seed.File);
        IEnumerable<SeededKeyspace> promised = settings.KeyspaceListens.Where(static one => one.MadeKind is not null)
            .Select(static listen => new SeededKeyspace(listen.Keyspace, listen.MadeKind!.Machine.Id));
        IResetDoor[] tracking = [.. doors.Doors.OfType<IResetDoor>()];
        foreach (IResetDoor door in tracking) { door.TrackClients(); }
        resets.Configure(new(
            [.. promised.Distinct()], id, startsLocked, seed, () => tracking.SelectMany(static one => one.Clients())));
        surroundings.Resettable?.Invoke(
            async stop => (await resets.Run(new(RequireLeader: false, stop))).Error?.Message);
        return resets;
    }

    private static ulong IdOf(SeedFile file)
    {
        string steps = string.Join('\n', file.Steps.Select(static step => $"{step.Keyspace} {step} {step.Settings}"));
        return BitConverter.ToUInt64(SHA256.HashData(Encoding.UTF8.GetBytes(steps))) | 2;
    }
}
