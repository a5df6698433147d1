using System.Text.Json.Nodes;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>A cluster that a release's <c>init</c> prepared starts with its files, and stays secure.</summary>
[Trait("Category", "Long")]
public sealed class StoredSecureClusterTests
{
    private static readonly string[] Names = ["m0", "m1", "m2"];

    public static TheoryData<string> Releases => [.. StoredData.Since(Release.Fifth)];

    [Theory]
    [MemberData(nameof(Releases))]
    public Task The_lock_the_rights_and_the_data_survive_a_start_and_a_restore(string release) =>
        SideBySide.RunAsync([false, true], async isRestored =>
        {
            using var stored = new StoredData(release);
            foreach (string name in isRestored ? Names : []) { Directory.Delete(stored[$"secure/{name}"], true); }
            ServerProcess.StartAll(stored.SecureMembers("secure", Names));
            var member = new SecureMember(stored["secure/cluster"]);
            if (isRestored)
            {
                string[] key = ["--backup-key-file", stored["secure/cluster/backup.key"]];
                member.AsRoot(["restore", stored["secure-backup"], "--with-credentials", .. key]).Succeeded();
            }

            Assert.Contains("hello", member.AsRoot("kv", "get", "greeting").Succeeded(), StringComparison.Ordinal);
            await Eventually.HoldsAsync(() => Assert.Equal("book\n", member.Redis("cart:1", asAlice: true)));
            await Eventually.HoldsAsync(() => Assert.Equal("purr", member.Photo(isSigned: true)));
            Assert.StartsWith("NOPERM", member.Redis("other", asAlice: true), StringComparison.Ordinal);
            Assert.StartsWith("NOAUTH", member.Redis("cart:1", asAlice: false), StringComparison.Ordinal);
            Assert.Contains("AccessDenied", member.Photo(isSigned: false), StringComparison.Ordinal);
        });

    /// <summary>Clients of the first member. The logins are those that eng/stored-data.sh creates.</summary>
    private sealed class SecureMember(string files)
    {
        private readonly JsonNode _settings = JsonNode.Parse(File.ReadAllText($"{files}/m0/quorate.json"))!;
        private readonly string[] _trust = ["--cacert", $"{files}/ca.crt"];

        public Tool.Result AsRoot(params string[] words) => Tool.Quorate(
        [
            .. words, .. _trust, "--endpoints", $"{_settings["advertiseClientUrls"]}",
            "--user", $"root:{File.ReadAllText($"{files}/root.password").Trim()}",
        ]);

        public string Redis(string key, bool asAlice)
        {
            string[] login = asAlice ? ["--user", "alice", "--pass", "of alice", "--no-auth-warning"] : [];
            string url = $"{_settings["redisListen"]}";
            return Tool.Run(Tool.Find("redis-cli"), ["-u", url, .. _trust, .. login, "GET", key]).Succeeded();
        }

        public string Photo(bool isSigned)
        {
            string[] signature =
            [
                "--aws-sigv4", "aws:amz:us-east-1:s3", "-u", "photo-app:secret-of-the-photo-app",
                "-H", "x-amz-content-sha256:UNSIGNED-PAYLOAD",
            ];
            string url = $"https://{new Uri($"{_settings["s3Listen"]}").Authority}/photos/cat";
            return Tool.Run(Tool.Find("curl"), ["-sS", .. _trust, .. isSigned ? signature : [], url]).Succeeded();
        }
    }
}
