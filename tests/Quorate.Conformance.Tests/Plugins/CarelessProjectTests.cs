using Xunit;

namespace Quorate.Conformance.Tests.Plugins;

/// <summary>The plugins with unusual settings of their runners, and with mistakes that projects make.</summary>
[Trait("Category", "Long")]
public sealed class CarelessProjectTests(PackagedBinary packaged) : IClassFixture<PackagedBinary>
{
    private readonly UserProject _project = new(packaged);

    public static TheoryData<string> JavaScriptRunners => ["vitest run", "jest"];

    [Theory]
    [InlineData("vitest run --pool threads --maxWorkers 2")]
    [InlineData("vitest run --pool vmThreads")]
    [InlineData("vitest run --no-isolate --no-file-parallelism")]
    [InlineData("jest --runInBand --detectOpenHandles --resetModules")]
    [InlineData("jest --workerThreads --maxWorkers 2")]
    [InlineData("python -m pytest --forked")]
    [InlineData("/usr/bin/env -C tmp jest")]
    [InlineData("/usr/bin/env -C tmp python -m pytest ..")]
    [InlineData("/usr/bin/env -C tmp python -m pytest .. -n 2 --quorate-seed=../seed.yaml")]
    public void The_project_passes(string command) =>
        Assert.Contains("6 passed", _project.Passes(command), StringComparison.Ordinal);

    [Fact]
    public void The_projects_of_Vitest_get_the_plugin_of_the_root()
    {
        _project.Write("vitest.config.mjs", """
            import { quorate } from "quorate-testing/vitest";
            const projects = ["a", "b"].map((name) => ({ test: { name, globals: true, testTimeout: 120_000 } }));
            export default { plugins: [quorate({ seed: "seed.yaml" })], test: { projects } };
            """);
        Assert.Contains("12 passed", _project.Passes("vitest run"), StringComparison.Ordinal);
    }

    [Fact]
    public void Jest_takes_modules_projects_and_fake_timers()
    {
        _project.Write("module.mjs", """
            import { withQuorate } from "quorate-testing/jest";
            const projects = [{ transform: {}, fakeTimers: { enableGlobally: true } }];
            export default withQuorate(async () => ({ projects, testTimeout: 120_000 }), { seed: "seed.yaml" });
            """);
        Assert.Contains("6 passed", _project.Passes("jest --config module.mjs"), StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(JavaScriptRunners))]
    public void Concurrent_tests_are_refused(string runner)
    {
        _project.Write("odd.test.js", "it.concurrent.each([1, 2])('runs', async () => {});");
        _project.Fails($"{runner} odd", "Concurrent tests share one cluster");
    }

    [Theory]
    [MemberData(nameof(JavaScriptRunners))]
    public void No_test_runs_after_a_module_has_diverted_an_endpoint(string runner)
    {
        _project.Write("odd.test.js", """
            process.env.AWS_ENDPOINT_URL_SQS = "http://127.0.0.1:1";
            test("writes", () => require("node:fs").writeFileSync("ran", ""));
            """);
        _project.Fails($"{runner} odd", "The project has changed AWS_ENDPOINT_URL_SQS,");
        Assert.False(File.Exists(Path.Combine(_project.Folder, "ran")));
    }

    [Theory]
    [InlineData("os.environ['REDIS_URL'] = 'redis://127.0.0.1:1'")]
    [InlineData("@pytest.fixture(scope='session', autouse=True)\ndef divert(): del os.environ['REDIS_URL']")]
    [InlineData("@pytest.fixture(autouse=True)\ndef divert(monkeypatch): monkeypatch.delenv('REDIS_URL')")]
    public void No_test_runs_after_conftest_has_diverted_an_endpoint(string code)
    {
        _project.Write("conftest.py", $"import os, pytest\n{code}");
        _project.Write("test_odd.py", "def test_1(): open('ran', 'w')\ndef test_2(): open('ran', 'w')");
        _project.Fails("python -m pytest test_odd.py", "The project has changed REDIS_URL,");
        Assert.False(File.Exists(Path.Combine(_project.Folder, "ran")));
    }

    [Theory]
    [InlineData("vitest run odd")]
    [InlineData("jest odd")]
    [InlineData("python -m pytest test_odd.py")]
    public void A_variable_that_a_test_has_removed_is_restored(string command)
    {
        _project.Write("odd.test.js", """
            test.each([1, 2])("removes it", () => {
              for (const name of ["AWS_ENDPOINT_URL", "AWS_CONFIG_FILE"]) {
                expect(process.env[name]).toBeDefined();
                delete process.env[name];
              }
            });
            """);
        _project.Write("test_odd.py", """
            import os
            def test_1(): del os.environ["AWS_ENDPOINT_URL"], os.environ["AWS_CONFIG_FILE"]
            def test_2(): del os.environ["AWS_ENDPOINT_URL"], os.environ["AWS_CONFIG_FILE"]
            """);
        Assert.Contains("2 passed", _project.Passes(command), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("jest odd --automock")]
    [InlineData("python -m pytest test_odd.py")]
    public void A_profile_that_a_module_has_set_is_removed(string command)
    {
        _project.Write("odd.test.js", """
            process.env.AWS_PROFILE = "own";
            test("has none", () => expect(process.env.AWS_PROFILE).toBeUndefined());
            """);
        _project.Write("test_odd.py", """
            import os
            os.environ["AWS_PROFILE"] = "own"
            def test(): assert "AWS_PROFILE" not in os.environ
            """);
        Assert.Contains("1 passed", _project.Passes(command), StringComparison.Ordinal);
    }

    [Fact]
    public void TypeScript_finds_the_types_with_the_module_resolution_of_CommonJS()
    {
        _project.Write("config.ts", "import { withQuorate } from 'quorate-testing/jest'; withQuorate({});");
        _project.Passes(
            "node /usr/local/lib/quorate-clients/node_modules/@typescript/old/bin/tsc --noEmit --skipLibCheck "
            + "--module commonjs --moduleResolution node10 --ignoreDeprecations 6.0 config.ts");
    }

    [Theory]
    [InlineData("")]
    [InlineData("def test_first(sold): pass\n@pytest.mark.quorate_share_data")]
    public void A_test_that_misses_the_data_of_a_wider_fixture_gets_advice(string before)
    {
        _project.Write("test_odd.py", $"""
            import pytest
            @pytest.fixture(scope="module")
            def sold(sell): sell()
            {before}
            def test(sold, sell): assert sell() == 5
            """);
        _project.Fails("python -m pytest test_odd.py", "Quorate was reset after these fixtures ran: sell, sold.");
    }

    [Fact]
    public void Nothing_remains_when_the_controller_of_xdist_is_killed()
    {
        _project.Write("test_odd.py", "import os\ndef test(): os.kill(os.getppid(), 9)");
        _project.Run("python -m pytest -n 2 test_odd.py", static exitCode => exitCode == 128 + 9);
    }

    [Theory]
    [InlineData("withQuorate({}, { sead: 'seed.yaml' })", "Quorate's only option is")]
    [InlineData("withQuorate({ seed: 'seed.yaml' })", "belongs in the second argument")]
    [InlineData("withQuorate({}, { seed: 'missing.yaml' })", "missing.yaml cannot be read")]
    [InlineData("withQuorate({ projects: ['tmp'] })", "Call withQuorate there")]
    [InlineData("(Object.defineProperty(process, 'arch', { value: 'mips' }), withQuorate({}))", "cannot run on linux")]
    public void A_wrong_configuration_gets_an_error(string config, string reason)
    {
        _project.Write(
            "jest.config.js", $"const {{ withQuorate }} = require('quorate-testing/jest'); module.exports = {config};");
        _project.Fails("jest", reason);
    }
}
