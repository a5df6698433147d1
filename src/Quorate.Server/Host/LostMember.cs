using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Rpc;

namespace Quorate.Host;

/// <summary>Removes a member whose disk is known to be lost, for <c>member replace</c> and for an empty pod.</summary>
internal static class LostMember
{
    /// <summary>
    /// Removes the member. The cluster keeps a member whose site may be the only one with some writes. With W = 1 that
    /// is true of every site, and those writes are gone with the disk, so such a site is given up first.
    /// </summary>
    /// <param name="client">The cluster.</param>
    /// <param name="id">The member.</param>
    /// <param name="report">Gets a sentence about each site that is given up.</param>
    /// <param name="timeout">The time for each call.</param>
    /// <param name="stop">Gives up.</param>
    /// <exception cref="RpcFailure">The cluster has refused, or the outcome is unknown.</exception>
    public static async Task<MemberRemoveResponse> RemoveAsync(
        RpcClient client, ulong id, Action<string> report, TimeSpan timeout, CancellationToken stop)
    {
        var remove = new MemberRemoveRequest { ID = id };
        try
        {
            return await client.CallAsync(Rpcs.MemberRemove, remove, timeout, stop);
        }
        catch (RpcFailure e) when (e.Message == RpcErrors.HoldsSite.Message)
        {
            KeyspaceListResponse list = await client.CallAsync(Rpcs.KeyspaceList, new(), timeout, stop);
            foreach (KeyspaceInfo keyspace in list.Keyspaces.Where(static one => one.Write == 1))
            {
                foreach (GroupInfo site in keyspace.Sites.Where(IsLost))
                {
                    var replace = new KeyspaceSitesRequest { Name = keyspace.Name, Remove = site.Shard, Add = true };
                    await client.CallAsync(Rpcs.KeyspaceSites, replace, timeout, stop);
                    report($"site {site.Shard} of {keyspace.Name} is rebuilt from the other sites; with W = 1, the "
                        + "writes that it had not sent to them are lost");
                }
            }

            return await client.CallAsync(Rpcs.MemberRemove, remove, timeout, stop);
        }

        bool IsLost(GroupInfo site) =>
            site is { IsUnreachable: true, IsFilling: false, Members: [var only] } && only == id;
    }
}
