using System.Net;
using System.Net.Sockets;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Node.Files;
using Quorate.Node.Sockets;
using Quorate.S3.Door.Chunks;
using Quorate.S3.Machine.Bodies;
using Xunit;

namespace Quorate.S3.Tests.Chunks;

/// <summary>A holder passes the blocks of its files to other members without copying them.</summary>
public sealed class ChunkSendTests
{
    private static readonly byte[] Bytes = ChunkCluster.Bytes(1_100_003);

    [Theory]
    [InlineData(0, 0)]
    [InlineData(2, 1)]
    public void A_holder_copies_nothing_for_a_reused_connection(int data, int parity)
    {
        using var cluster = new ChunkCluster(4, new(data, parity));
        byte[] bytes = ChunkCluster.Bytes(3 << 20);
        StoredBody body = cluster.Put(bytes);
        cluster.AssertReads(bytes, body, 3);
        SetRoom(cluster, int.MaxValue);
        cluster.AssertReads(bytes, body, 3);
        Assert.Equal(bytes.Length, cluster.Members.Sum(static member => member.UncopiedBytes));
    }

    [Theory]
    [InlineData(100)]
    [InlineData(384)]
    [InlineData(70_001)]
    public void The_bytes_that_a_socket_does_not_accept_follow_on_the_same_connection(int room)
    {
        using var cluster = new ChunkCluster(4, new(2, 1));
        StoredBody body = cluster.Put(Bytes);
        cluster.AssertReads(Bytes, body, 3);
        SetRoom(cluster, room);
        foreach (ChunkMember member in cluster.Members) { member.Taker = static _ => Assert.Fail("a new connection"); }
        cluster.AssertReads(Bytes, body, 3);
    }

    [Theory]
    [InlineData(false, int.MaxValue)]
    [InlineData(false, 70_001)]
    [InlineData(true, int.MaxValue)]
    [InlineData(true, 70_001)]
    public void A_holder_reports_damage_that_it_has_sent_unverified(bool truncates, int room)
    {
        using var cluster = new ChunkCluster(4);
        StoredBody body = cluster.Put(Bytes);
        string path = ChunkMember.PathOf(body);
        HashSet<NodeId> reported = [];
        SetRoom(cluster, room);
        foreach (ChunkMember holder in cluster.Members.Take(3))
        {
            holder.Service.Files.Damaged = (_, _) => reported.Add(holder.Node);
            if (truncates) { holder.Disk.Put(path, holder.Disk.ReadAll(path).AsSpan(0, 700_000)); }
            else { holder.Damage(body, block: 10); }
        }

        Assert.Throws<BodyStoreException>(() => cluster.AssertReads(Bytes, body, 3));
        Assert.Equal(3, reported.Count);
        Assert.NotEqual(0, cluster.Members.Sum(static member => member.UncopiedBytes));
        cluster.AssertReads(Bytes, body, 3, ..(10 * 64 * 1024));
    }

    [Fact]
    public async Task A_real_socket_takes_a_frame_and_as_much_of_a_file_as_it_has_room_for()
    {
        Assert.SkipUnless(Platform.HasSendFile, "only Linux sends files without a copy");
        using var directory = new TempDirectory();
        var files = new GuardedFileSystem(new RealFileSystem(directory.Path), static _ => true);
        File.WriteAllBytes(Path.Join(directory.Path, "chunk"), Bytes);
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var sender = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        sender.SendBufferSize = 64 * 1024;
        sender.Connect(listener.LocalEndpoint);
        using var receiver = new NetworkStream(await listener.AcceptSocketAsync(), ownsSocket: true);

        // As in a server, only an asynchronous receive makes the socket non-blocking.
        await receiver.WriteAsync(new byte[1]);
        Assert.Equal(1, await sender.ReceiveAsync(new byte[1].AsMemory()));

        using IFile file = files.Open("chunk", OpenMode.Read);
        int sent = await Task.Run(() => FileSender.SendWithoutWaiting(sender, "frame"u8, file, 7, Bytes.Length - 7))
            .WaitAsync(Eventually.Deadline);
        Assert.InRange(sent, 6, Bytes.Length - 7);
        byte[] received = new byte[sent];
        await receiver.ReadExactlyAsync(received).AsTask().WaitAsync(Eventually.Deadline);
        Assert.True(received.AsSpan().StartsWith("frame"u8));
        Assert.True(Bytes.AsSpan(7).StartsWith(received.AsSpan(5)));
    }

    private static void SetRoom(ChunkCluster cluster, int room)
    {
        foreach (ChunkMember member in cluster.Members) { member.SocketRoom = room; }
    }
}
